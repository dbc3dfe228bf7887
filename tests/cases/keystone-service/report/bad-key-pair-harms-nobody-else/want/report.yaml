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
  IdentityBackendsReady: 'False WaitingForBackends: Waiting for identity backends: corp (key pair Secret brought: tls.crt is not a PEM certificate; put
    a PEM certificate and its RSA key there)'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForBackends: Waiting for identity backends: corp (key pair Secret brought: tls.crt is not a PEM
    certificate; put a PEM certificate and its RSA key there)'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends:
  - name: corp
    observedGeneration: 1
    message: 'key pair Secret brought: tls.crt is not a PEM certificate; put a PEM certificate and its RSA key there'
  backendFault: null
  adminLogin: null
events:
- 'Warning IdentityBackendSkipped: identity backend corp is skipped: key pair Secret brought: tls.crt is not a PEM certificate; put a PEM certificate and
  its RSA key there'
