DisableProvider:
  id: acme
  why: the backend is being deleted
  remote_ids: []
