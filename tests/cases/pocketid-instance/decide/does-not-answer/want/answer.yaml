outcome: Waiting
after: 5.0
ready:
- 'False Unreachable: GET /api/version/current: cannot connect'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning Unreachable: GET /api/version/current: cannot connect'
