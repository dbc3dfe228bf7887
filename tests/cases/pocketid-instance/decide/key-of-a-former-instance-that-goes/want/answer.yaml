outcome: Waiting
after: 10.0
ready:
- 'False Progressing: Secret "main-held-encryption-key" belongs to a deleted PocketIDInstance with the same name; waiting until it is gone'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events: []
