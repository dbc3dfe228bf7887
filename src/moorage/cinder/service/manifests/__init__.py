"""Build a Cinder's workloads, Jobs and NetworkPolicy."""
