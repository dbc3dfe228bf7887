conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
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
  domainID: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
  expiries: null
  nextExpiry: null
events:
- 'Normal DomainCreated: created domain ''corp'''
