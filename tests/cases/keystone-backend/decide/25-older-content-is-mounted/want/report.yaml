conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: the Keystone Deployment mounts an older keystone.corp.conf
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForProjection: the Keystone Deployment mounts an older keystone.corp.conf'
status:
  expiries: null
  nextExpiry: null
events: []
