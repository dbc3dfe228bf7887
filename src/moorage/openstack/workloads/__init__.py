"""Build a service's pods, Jobs and Deployments, and check that they respond."""
