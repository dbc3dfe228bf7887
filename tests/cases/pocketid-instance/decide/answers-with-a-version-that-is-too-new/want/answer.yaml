outcome: Waiting
after: 120.0
ready:
- 'False UnsupportedVersion: Pocket-ID 4.1.0 is not supported: the version must be at least 2.14.0 and below 4.0.0'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 4.1.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning UnsupportedVersion: Pocket-ID 4.1.0 is not supported: the version must be at least 2.14.0 and below 4.0.0'
