conditions:
- type: DomainReady
  status: 'False'
  reason: IdentityAPIError
  message: 'GET /domains: Keystone did not answer in time'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: IdentityAPIError: GET /domains: Keystone did not answer in time'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning IdentityAPIError: GET /domains: Keystone did not answer in time'
