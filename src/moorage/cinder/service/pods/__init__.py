"""Build the manifests of a Cinder's workloads, Jobs and network policy."""
