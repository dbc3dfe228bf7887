outcome: Waiting
after: 60.0
ready:
- 'False SecretNotFound: spec.smtp.password.valueFrom: Secret "mail" has no text under key "password"; add it; spec.tls.secretRef: Secret "id-tls" does
  not exist; create it with key "tls.crt"; spec.tls.secretRef: Secret "id-tls" does not exist; create it with key "tls.key"'
status:
  url: https://main.pocket-id.svc:1411
  inheritedNamespaces: []
  version: 2.14.0
  staticApiKeySecretName: main-static-api-key
  encryptionKeySecretName: main-held-encryption-key
  routeName: null
events:
- 'Warning SecretNotFound: spec.smtp.password.valueFrom: Secret "mail" has no text under key "password"; add it; spec.tls.secretRef: Secret "id-tls" does
  not exist; create it with key "tls.crt"; spec.tls.secretRef: Secret "id-tls" does not exist; create it with key "tls.key"'
