outcome: Done
after: null
ready:
- 'False Deleting: deleting the deployed objects; the volume and the encryption key stay in the namespace for an instance of the same name'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events: []
