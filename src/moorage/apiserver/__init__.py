"""The embedded, Kubernetes-compatible API server that one-machine mode runs."""
