case: ''
asserts: is reserved for the sidecar's health check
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
      identityProviderName: moorage-health-check
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      local:
      - user:
          name: '{0}'
siblings: []
