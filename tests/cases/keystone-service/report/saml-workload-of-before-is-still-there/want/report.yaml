conditions:
  SecretsReady: True SecretsAvailable
  FernetKeysReady: 'True FernetKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  CredentialKeysReady: 'True CredentialKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  NetworkPolicyReady: True NetworkPolicyNotRequired
  DatabaseReady: True DatabaseSynced
  DeploymentReady: 'True DeploymentReady: 1 replica runs'
  BootstrapReady: True BootstrapComplete
  KeystoneAPIReady: True APIHealthy
  TrustFlushReady: True TrustFlushReady
  IdentityBackendsReady: 'False WaitingForRollout: Deployment "keystone-saml" is still there'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForRollout: Deployment "keystone-saml" is still there'
status:
  endpoint: https://keystone.acme.test/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events: []
