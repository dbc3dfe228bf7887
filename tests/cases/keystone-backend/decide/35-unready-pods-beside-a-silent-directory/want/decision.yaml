Waiting:
  reason: WaitingForRollout
  message: 'every replica runs it, and not all are ready (one may wait for the directory: see condition DirectoryReachable)'
  after: 15.0
  keep: false
