apiVersion: pocketid.internal/v1alpha1
kind: PocketIDInstance
metadata:
  name: main
  namespace: pocket-id
  labels:
    env: prod
spec:
  external:
    url: https://id.example.org
    apiKeySecretRef:
      name: pocket-id-api-key
      key: token
