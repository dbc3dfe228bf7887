DisableProvider:
  id: acme
  why: no domain 'corp' exists; create it, or use mode Manage in a new backend
  remote_ids: []
