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
  IdentityBackendsReady: 'False WaitingForBackends: Waiting for identity backends: acme (key password of bind Secret bind is empty: anonymous binds are
    not supported)'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForBackends: Waiting for identity backends: acme (key password of bind Secret bind is empty:
    anonymous binds are not supported)'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends:
  - name: acme
    observedGeneration: 1
    message: 'key password of bind Secret bind is empty: anonymous binds are not supported'
  backendFault: null
  adminLogin: null
events:
- 'Warning IdentityBackendSkipped: identity backend acme is skipped: key password of bind Secret bind is empty: anonymous binds are not supported'
