"""Build the manifests of a Keystone's pods, Jobs and network policy."""
