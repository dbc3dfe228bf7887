Waiting:
  reason: ForeignFederationObject
  message: 'identity provider acme exists in domain theirs, and Keystone cannot move it: set another identityProviderName, or delete it if nobody uses it,
    which also deletes its users'
  after: 30.0
  keep: false
