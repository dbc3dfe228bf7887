Waiting:
  reason: WaitingForRollout
  message: 'every replica has this configuration, but not all are ready (one may wait for the directory: see condition DirectoryReachable)'
  after: 15.0
  keep: false
