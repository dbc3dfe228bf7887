apiVersion: pocketid.internal/v1alpha1
kind: PocketIDInstance
metadata:
  name: people
  namespace: openstack
spec:
  external:
    url: https://id.example.org
    apiKeySecretRef:
      name: pocket-id-api-key
      key: token
