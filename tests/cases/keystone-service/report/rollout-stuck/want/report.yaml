conditions:
  SecretsReady: True SecretsAvailable
  FernetKeysReady: 'True FernetKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  CredentialKeysReady: 'True CredentialKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  NetworkPolicyReady: True NetworkPolicyNotRequired
  DatabaseReady: True DatabaseSynced
  DeploymentReady: 'False WaitingForDeployment: 0 of 1 replicas are updated, 1 are ready, 1 old pod is still running; ReplicaSet has timed out progressing.'
  BootstrapReady: True BootstrapComplete
  IdentityBackendsReady: 'False WaitingForRollout: the Deployment has not rolled out yet'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: DeploymentReady: WaitingForDeployment: 0 of 1 replicas are updated, 1 are ready, 1 old pod is still running; ReplicaSet has
    timed out progressing.'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: null
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events: []
