conditions:
  SecretsReady: 'False ConfigError: spec.fernet.rotationSchedule: Invalid value: "never": must be a cron expression of five fields: minute hour day month
    weekday'
  DeploymentReady: 'True DeploymentReady: before'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: SecretsReady: ConfigError: spec.fernet.rotationSchedule: Invalid value: "never": must be a cron expression of five fields:
    minute hour day month weekday'
status:
  endpoint: null
  installedRelease: null
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events:
- 'Warning ConfigError: spec.fernet.rotationSchedule: Invalid value: "never": must be a cron expression of five fields: minute hour day month weekday'
