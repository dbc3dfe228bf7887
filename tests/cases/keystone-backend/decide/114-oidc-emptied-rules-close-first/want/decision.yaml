DisableProvider:
  id: acme
  why: spec.mappings is empty
  remote_ids: []
