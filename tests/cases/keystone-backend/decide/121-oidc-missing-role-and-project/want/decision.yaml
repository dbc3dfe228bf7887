Waiting:
  reason: RoleOrProjectNotFound
  message: role 'pilot', project 'nowhere' of domain 'corp' not found. Correct the name, or create it
  after: 30.0
  keep: false
