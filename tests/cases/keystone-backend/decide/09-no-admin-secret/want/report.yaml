conditions:
- type: DomainReady
  status: 'False'
  reason: AdminSecretUnavailable
  message: admin Secret keystone-admin does not exist
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: AdminSecretUnavailable: admin Secret keystone-admin does not exist'
status:
  expiries: null
  nextExpiry: null
events: []
