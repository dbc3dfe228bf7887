outcome: Stalled
after: null
ready:
- 'False ForeignObject: Secret "main-held-encryption-key" exists and does not belong to this instance; delete or rename it, or rename the instance'
status:
  url: http://main.pocket-id.svc:1411
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning ForeignObject: Secret "main-held-encryption-key" exists and does not belong to this instance; delete or rename it, or rename the instance'
