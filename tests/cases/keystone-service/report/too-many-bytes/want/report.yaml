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
  IdentityBackendsReady: 'False WaitingForBackends: Waiting for identity backends: b4 (all domain files together would have 1252585 bytes, at most 1048576
    fit; active backends take priority); b5 (all domain files together would have 1252585 bytes, at most 1048576 fit; active backends take priority)'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForBackends: Waiting for identity backends: b4 (all domain files together would have 1252585
    bytes, at most 1048576 fit; active backends take priority); b5 (all domain files together would have 1252585 bytes, at most 1048576 fit; active backends
    take priority)'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends:
  - name: b4
    observedGeneration: 1
    message: all domain files together would have 1252585 bytes, at most 1048576 fit; active backends take priority
  - name: b5
    observedGeneration: 1
    message: all domain files together would have 1252585 bytes, at most 1048576 fit; active backends take priority
  backendFault: null
  adminLogin: null
events:
- 'Warning IdentityBackendSkipped: identity backend b4 is skipped: all domain files together would have 1252585 bytes, at most 1048576 fit; active backends
  take priority'
- 'Warning IdentityBackendSkipped: identity backend b5 is skipped: all domain files together would have 1252585 bytes, at most 1048576 fit; active backends
  take priority'
