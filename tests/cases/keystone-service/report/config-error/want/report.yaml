conditions:
  SecretsReady: 'False ConfigError: [token] expiration: contains a control character or is not a valid option name'
  IdentityBackendsReady: 'False WaitingForRollout: the Deployment has not rolled out yet'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: SecretsReady: ConfigError: [token] expiration: contains a control character or is not a valid option name'
status:
  endpoint: null
  installedRelease: null
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events:
- 'Warning ConfigError: [token] expiration: contains a control character or is not a valid option name'
