Waiting:
  reason: IdentityAPIError
  message: 'login at Keystone: Keystone answered 401'
  after: 15.0
  keep: true
