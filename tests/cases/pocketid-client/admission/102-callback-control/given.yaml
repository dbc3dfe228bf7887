case: B73
asserts: whitespace or control
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDOIDCClient
  metadata:
    name: my-app
    namespace: apps
  spec:
    callbackUrls:
    - "https://a.example.com/\a"
