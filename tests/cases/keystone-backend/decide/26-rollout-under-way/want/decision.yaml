Waiting:
  reason: WaitingForRollout
  message: pods with the previous configuration are still running
  after: 15.0
  keep: false
