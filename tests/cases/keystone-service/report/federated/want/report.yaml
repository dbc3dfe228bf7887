conditions:
  SecretsReady: 'True SecretsAvailable: older generations stay until every pod runs the current one'
  FernetKeysReady: 'True FernetKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  CredentialKeysReady: 'True CredentialKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  NetworkPolicyReady: True NetworkPolicyNotRequired
  DatabaseReady: True DatabaseSynced
  DeploymentReady: 'False WaitingForDeployment: the federation configuration has not reached Deployment "keystone-saml" yet'
  BootstrapReady: True BootstrapComplete
  KeystoneAPIReady: True APIHealthy
  TrustFlushReady: True TrustFlushReady
  IdentityBackendsReady: 'False WaitingForRollout: the federation configuration has not reached the Deployment yet'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: DeploymentReady: WaitingForDeployment: the federation configuration has not reached Deployment "keystone-saml" yet'
status:
  endpoint: https://keystone.acme.test/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events: []
