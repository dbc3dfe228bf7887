outcome: Waiting
after: 1.0
ready:
- 'False Progressing: the pod is running; waiting for the first server check'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events: []
