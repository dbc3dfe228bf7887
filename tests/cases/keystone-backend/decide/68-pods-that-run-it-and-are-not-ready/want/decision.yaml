Waiting:
  reason: WaitingForRollout
  message: every replica has this configuration, but not all are ready
  after: 15.0
  keep: false
