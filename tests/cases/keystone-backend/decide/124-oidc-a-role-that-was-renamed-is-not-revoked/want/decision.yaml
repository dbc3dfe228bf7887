Waiting:
  reason: RoleOrProjectNotFound
  message: 'role ''pilot'' not found. Correct the name, or create it. Any earlier access remains until you correct or remove its entry: role ''pilot'' of
    group ''eng'' on the domain'
  after: 30.0
  keep: false
