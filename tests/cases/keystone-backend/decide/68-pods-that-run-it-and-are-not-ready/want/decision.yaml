Waiting:
  reason: WaitingForRollout
  message: every replica runs it, and not all are ready
  after: 15.0
  keep: false
