outcome: Done
after: 120.0
ready:
- 'True Ready: Pocket-ID 2.17.0 runs at http://main.pocket-id.svc:1411'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.17.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Normal ServerDeployed: Pocket-ID 2.17.0 runs at http://main.pocket-id.svc:1411'
