Waiting:
  reason: WaitingForRollout
  message: 'every replica has this configuration, but not all are ready; Keystone keystone is not Ready: DeploymentReady: 0 of 1 replicas are ready'
  after: 15.0
  keep: false
