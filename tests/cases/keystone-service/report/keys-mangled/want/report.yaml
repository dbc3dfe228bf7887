conditions:
  SecretsReady: True SecretsAvailable
  FernetKeysReady: 'False FernetKeysInvalid: Secret "keystone-fernet-keys": key "1" is not URL-safe base64 of 32 bytes. Restore it from a backup. To generate
    new keys instead, save a copy and delete it; existing tokens are rejected'
  CredentialKeysReady: 'True CredentialKeysAvailable: 2 keys, primary 1; next rotation 2026-12-06T00:00:00Z'
  NetworkPolicyReady: True NetworkPolicyNotRequired
  IdentityBackendsReady: 'True IdentityBackendsNotRequired: no backend references this Keystone'
  ExtraConfigHealthy: True ExtraConfigHealthy
  Ready: 'False NotAllReady: FernetKeysReady: FernetKeysInvalid: Secret "keystone-fernet-keys": key "1" is not URL-safe base64 of 32 bytes. Restore it from
    a backup. To generate new keys instead, save a copy and delete it; existing tokens are rejected'
status:
  endpoint: http://keystone.openstack.svc.cluster.local:5000/v3
  installedRelease: 30.0.0
  targetRelease: null
  upgradePhase: null
  skippedBackends: null
  backendFault: null
  adminLogin: null
events:
- 'Warning FernetKeysInvalid: Secret "keystone-fernet-keys": key "1" is not URL-safe base64 of 32 bytes. Restore it from a backup. To generate new keys
  instead, save a copy and delete it; existing tokens are rejected'
