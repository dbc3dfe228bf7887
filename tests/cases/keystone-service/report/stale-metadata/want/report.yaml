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
  IdentityBackendsReady: 'False WaitingForRollout: the federation configuration has not reached the Deployment yet; acme runs on the last good metadata
    of its provider: https://idp.acme.test is not answered'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: IdentityBackendsReady: WaitingForRollout: the federation configuration has not reached the Deployment yet; acme runs on the
    last good metadata of its provider: https://idp.acme.test is not answered'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events:
- 'Warning FederationMetadataStale: acme runs on the last good metadata of its provider: https://idp.acme.test is not answered'
