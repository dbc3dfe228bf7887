outcome: Stalled
after: null
ready:
- 'False EncryptionKeyLost: Secret "main-held-encryption-key" with the generated encryption key is missing, and the data cannot be read without it: restore
  the Secret from a backup; to start without the data, delete this PocketIDInstance and PersistentVolumeClaim "main-data", then recreate the instance'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  routeName: null
events:
- 'Warning EncryptionKeyLost: Secret "main-held-encryption-key" with the generated encryption key is missing, and the data cannot be read without it: restore
  the Secret from a backup; to start without the data, delete this PocketIDInstance and PersistentVolumeClaim "main-data", then recreate the instance'
