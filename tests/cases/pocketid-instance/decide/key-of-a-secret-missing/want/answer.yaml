outcome: Waiting
after: 60.0
ready:
- 'False SecretNotFound: spec.encryptionKey.valueFrom: Secret "brought" does not exist; create it with key "key"'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  routeName: null
events:
- 'Warning SecretNotFound: spec.encryptionKey.valueFrom: Secret "brought" does not exist; create it with key "key"'
