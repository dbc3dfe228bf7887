outcome: Waiting
after: 10.0
ready:
- 'False Progressing: Deployment main has not rolled out yet; it has timed out; the data was encrypted with another key'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events: []
