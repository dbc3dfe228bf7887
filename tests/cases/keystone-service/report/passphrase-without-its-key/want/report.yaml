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
  IdentityBackendsReady: 'False WaitingForBackends: Waiting for identity backends: acme (Secret "keystone-oidc-crypto-passphrase" has no "passphrase", or
    an empty one; delete the Secret to generate a new one)'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForBackends: Waiting for identity backends: acme (Secret "keystone-oidc-crypto-passphrase" has
    no "passphrase", or an empty one; delete the Secret to generate a new one)'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends:
  - name: acme
    observedGeneration: 1
    message: Secret "keystone-oidc-crypto-passphrase" has no "passphrase", or an empty one; delete the Secret to generate a new one
  backendFault: null
  adminLogin: null
events:
- 'Warning IdentityBackendSkipped: identity backend acme is skipped: Secret "keystone-oidc-crypto-passphrase" has no "passphrase", or an empty one; delete
  the Secret to generate a new one'
