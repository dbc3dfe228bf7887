conditions:
- type: DomainReady
  status: 'False'
  reason: DomainNotFound
  message: no domain 'corp' exists; create it, or use mode Manage in a new backend
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DomainNotFound: no domain ''corp'' exists; create it, or use mode Manage in a new backend'
status:
  expiries: null
  nextExpiry: null
events: []
