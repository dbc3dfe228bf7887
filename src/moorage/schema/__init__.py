"""Resource models, CRD generation and Kubernetes-compatible schema validation."""
