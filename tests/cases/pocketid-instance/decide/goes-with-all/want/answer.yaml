outcome: Done
after: null
ready:
- 'False Deleting: deleting the deployed objects'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events: []
