Waiting:
  reason: WaitingForRollout
  message: domain 'corp' was deleted or renamed in Keystone; the pods roll once it exists again
  after: 15.0
  keep: false
