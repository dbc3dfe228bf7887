asserts: whitespace
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDAPI
  metadata:
    name: orders
    namespace: apps
  spec:
    resource: my api
