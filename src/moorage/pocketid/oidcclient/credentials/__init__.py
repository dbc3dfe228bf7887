"""The client secret, its rotation and the Kubernetes Secret that holds it."""
