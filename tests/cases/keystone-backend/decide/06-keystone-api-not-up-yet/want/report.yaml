conditions:
- type: DomainReady
  status: 'False'
  reason: WaitingForKeystoneAPI
  message: 'the API of Keystone keystone is not up: no answer from the API'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: keystone.corp.conf is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: WaitingForKeystoneAPI: the API of Keystone keystone is not up: no answer from the API'
status:
  expiries: null
  nextExpiry: null
events: []
