outcome: Stalled
after: null
ready:
- 'False VolumeFixed: spec.persistence.size: a volume of 5Gi cannot shrink to 1Gi; PersistentVolumeClaim "main-data" does not allow this change; revert
  it, or copy the data to your own claim and set existingClaim'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning VolumeFixed: spec.persistence.size: a volume of 5Gi cannot shrink to 1Gi; PersistentVolumeClaim "main-data" does not allow this change; revert
  it, or copy the data to your own claim and set existingClaim'
