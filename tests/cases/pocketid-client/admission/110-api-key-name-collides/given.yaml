asserts: collides with secret.keys.tokenUrl
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDOIDCClient
  metadata:
    name: my-app
    namespace: apps
  spec:
    secret:
      keys:
        tokenUrl: resource_orders
    apiAccess:
    - apiRef:
        name: orders
      delegatedAccess: true
