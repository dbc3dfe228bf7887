case: A4
asserts: 'publicKeys[1].value: Forbidden: contains private or symmetric key material (d)'
object:
  apiVersion: pocketid.internal/v1alpha1
  kind: PocketIDOIDCClient
  metadata:
    name: my-app
    namespace: apps
  spec:
    federatedIdentities:
    - issuer: https://k.example.com
      publicKeys:
      - value:
          kty: EC
          crv: P-256
          kid: '1'
          x: AA
          y: BB
      - value:
          kty: EC
          crv: P-256
          kid: '1'
          x: AA
          y: BB
          d: cHJpdmF0ZS1tYXRlcmlhbA
