asserts: must not contain credentials
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDInstance
  metadata:
    name: main
    namespace: apps
  spec:
    external:
      url: https://admin:hunter2@id.example.org
      apiKeySecretRef:
        name: api
        key: token
