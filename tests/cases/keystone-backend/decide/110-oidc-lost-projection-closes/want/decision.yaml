DisableProvider:
  id: acme
  why: its Keystone no longer carries this backend's configuration
  remote_ids: []
