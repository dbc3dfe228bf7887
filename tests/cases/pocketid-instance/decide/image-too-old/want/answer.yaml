outcome: Stalled
after: null
ready:
- 'False UnsupportedVersion: spec.image: Pocket-ID v2.13.0 is not supported: the version must be at least 2.14.0 and below 4.0.0; set another tag'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning UnsupportedVersion: spec.image: Pocket-ID v2.13.0 is not supported: the version must be at least 2.14.0 and below 4.0.0; set another tag'
