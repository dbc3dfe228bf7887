outcome: Waiting
after: 60.0
ready:
- 'False VolumeClaimNotFound: spec.persistence.existingClaim: PersistentVolumeClaim "mine" does not exist; create it'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning VolumeClaimNotFound: spec.persistence.existingClaim: PersistentVolumeClaim "mine" does not exist; create it'
