conditions:
- type: DomainReady
  status: 'False'
  reason: IdentityAPIError
  message: 'POST /domains: Keystone answered 500'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: IdentityAPIError: POST /domains: Keystone answered 500'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning IdentityAPIError: POST /domains: Keystone answered 500'
