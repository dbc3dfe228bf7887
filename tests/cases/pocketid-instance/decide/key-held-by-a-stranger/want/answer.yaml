outcome: Stalled
after: null
ready:
- 'False ForeignObject: Secret "main-held-encryption-key" exists and does not belong to this instance. If nothing else needs it, first save a copy, because
  it may hold the only copy of a key or password. Then delete it'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning ForeignObject: Secret "main-held-encryption-key" exists and does not belong to this instance. If nothing else needs it, first save a copy, because
  it may hold the only copy of a key or password. Then delete it'
