outcome: Stalled
after: null
ready:
- 'False ImageNotSet: spec.image is not set, and the operator has no image of its own: set spec.image, or POCKET_ID_IMAGE for the operator'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning ImageNotSet: spec.image is not set, and the operator has no image of its own: set spec.image, or POCKET_ID_IMAGE for the operator'
