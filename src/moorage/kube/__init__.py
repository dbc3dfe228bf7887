"""A Kubernetes API client: configuration, REST verbs, watches and errors."""
