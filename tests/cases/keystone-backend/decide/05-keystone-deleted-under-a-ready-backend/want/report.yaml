conditions:
- type: DomainReady
  status: 'False'
  reason: KeystoneNotFound
  message: Keystone keystone does not exist in this namespace
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: KeystoneNotFound: Keystone keystone does not exist in this namespace'
status:
  expiries: null
  nextExpiry: null
events: []
