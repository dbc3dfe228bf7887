Waiting:
  reason: RemoteIDTaken
  message: 'remote id https://idp.example.org/realms/corp is registered with identity provider theirs, and must be unique: remove it there, or attach to
    another issuer'
  after: 15.0
  keep: false
