DisableProvider:
  id: acme
  why: its Keystone no longer mounts this backend's configuration
  remote_ids: []
