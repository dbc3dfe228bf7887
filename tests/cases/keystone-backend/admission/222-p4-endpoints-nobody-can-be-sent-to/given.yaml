case: P4
asserts: must not contain a user or a password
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
        authorizationEndpoint: https:///authorize
        tokenEndpoint: https://ann:secret@idp.example.org/token
        jwksURI: https://idp.example.org:99999/keys
        userinfoEndpoint: https://idp.example.org\@evil.example/
        endSessionEndpoint: https://idp.example.org/#top
        introspectionEndpoint: https://a..b/
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      local:
      - user:
          name: '{0}'
siblings: []
