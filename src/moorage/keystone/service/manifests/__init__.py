"""Build the manifests of a Keystone's pods, Jobs and network policy. Nothing here knows the observed state."""
