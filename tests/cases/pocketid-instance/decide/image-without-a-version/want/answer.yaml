outcome: Done
after: 120.0
ready:
- 'True Ready: Pocket-ID 3.6.0 runs at http://main.pocket-id.svc:1411'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 3.6.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Normal ServerDeployed: Pocket-ID 3.6.0 runs at http://main.pocket-id.svc:1411'
