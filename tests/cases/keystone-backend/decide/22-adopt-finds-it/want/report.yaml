conditions:
- type: DomainReady
  status: 'True'
  reason: DomainAdopted
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForProjection: keystone.corp.conf is not mounted yet'
status:
  domainID: 4ae7b0
  expiries: null
  nextExpiry: null
events:
- 'Normal DomainAdopted: attached to domain ''corp'' (id 4ae7b0)'
