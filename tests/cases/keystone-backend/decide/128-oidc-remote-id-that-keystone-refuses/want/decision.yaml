Waiting:
  reason: RefusedByKeystone
  message: 'identity provider: this Keystone accepts remote ids of at most 64 characters, and the issuer or entityID has 75'
  after: 15.0
  keep: false
