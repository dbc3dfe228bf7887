conditions:
- type: DomainReady
  status: 'False'
  reason: DefaultDomainRefused
  message: the domain with id default hosts the service users; choose another domain
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DefaultDomainRefused: the domain with id default hosts the service users; choose another domain'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning DefaultDomainRefused: the domain with id default hosts the service users; choose another domain'
