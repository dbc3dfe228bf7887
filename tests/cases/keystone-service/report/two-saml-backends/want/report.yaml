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
  IdentityBackendsReady: 'False WaitingForBackends: Waiting for identity backends: other (the only SAML backend slot is claimed by backend corp too, which
    comes first: change or delete one of the two)'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForBackends: Waiting for identity backends: other (the only SAML backend slot is claimed by backend
    corp too, which comes first: change or delete one of the two)'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends:
  - name: other
    observedGeneration: 1
    message: 'the only SAML backend slot is claimed by backend corp too, which comes first: change or delete one of the two'
  backendFault: null
  adminLogin: null
events:
- 'Warning IdentityBackendSkipped: identity backend other is skipped: the only SAML backend slot is claimed by backend corp too, which comes first: change
  or delete one of the two'
