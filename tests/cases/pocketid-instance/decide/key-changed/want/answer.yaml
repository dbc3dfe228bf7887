outcome: Stalled
after: null
ready:
- 'False EncryptionKeyChanged: spec.encryptionKey differs from the key in Secret "main-held-encryption-key", which encrypts the data and is still in use:
  restore the previous key; if you re-encrypted the data with Pocket-ID''s own tool, save a copy of that Secret, which older backups need, and delete it'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning EncryptionKeyChanged: spec.encryptionKey differs from the key in Secret "main-held-encryption-key", which encrypts the data and is still in use:
  restore the previous key; if you re-encrypted the data with Pocket-ID''s own tool, save a copy of that Secret, which older backups need, and delete it'
