conditions:
  SecretsReady: 'False WaitingForAdminCredentials: Secret "keystone-admin" does not exist'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: SecretsReady: WaitingForAdminCredentials: Secret "keystone-admin" does not exist'
status:
  endpoint: null
  installedRelease: null
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events: []
