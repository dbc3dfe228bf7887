outcome: Failed
after: null
ready:
- 'False WriteRefused: Deployment "main" is invalid: spec.template.spec.containers[0].image: Required value'
status:
  url: http://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning WriteRefused: Deployment "main" is invalid: spec.template.spec.containers[0].image: Required value'
