asserts: only of slashes
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDAPI
  metadata:
    name: orders
    namespace: apps
  spec:
    resource: //
