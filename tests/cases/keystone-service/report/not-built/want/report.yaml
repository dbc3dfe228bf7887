conditions:
  SecretsReady: 'False ConfigError: spec.autoscaling: Forbidden: is not supported by this release; set deployment.replicas'
  DeploymentReady: 'True DeploymentReady: before'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: SecretsReady: ConfigError: spec.autoscaling: Forbidden: is not supported by this release; set deployment.replicas'
status:
  endpoint: null
  installedRelease: null
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
events:
- 'Warning ConfigError: spec.autoscaling: Forbidden: is not supported by this release; set deployment.replicas'
