outcome: Stalled
after: null
ready:
- 'False EncryptionKeyInvalid: spec.encryptionKey: the key must have at least 16 characters; give a longer one'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  routeName: null
events:
- 'Warning EncryptionKeyInvalid: spec.encryptionKey: the key must have at least 16 characters; give a longer one'
