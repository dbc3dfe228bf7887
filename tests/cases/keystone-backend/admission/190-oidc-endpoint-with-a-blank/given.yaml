case: ''
asserts: must not contain a space
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-idp
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: corp
    type: OIDC
    oidc:
      issuer: https://idp.example.org/realms/corp
      clientID: keystone
      clientSecretRef:
        name: oidc-client
      endpoints:
        authorizationEndpoint: https://idp.example.org/authorizationEndpoint
        tokenEndpoint: https://idp.example.org/tokenEndpoint
        jwksURI: https://idp.example.org/jwks uri
        userinfoEndpoint: https://idp.example.org/userinfoEndpoint
        endSessionEndpoint: https://idp.example.org/endSessionEndpoint
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      local:
      - user:
          name: '{0}'
