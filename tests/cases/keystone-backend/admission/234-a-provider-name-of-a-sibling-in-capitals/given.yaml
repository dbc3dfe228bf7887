case: ''
asserts: letter case is ignored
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
      caBundleSecretRef:
        name: ca
      identityProviderName: ACME
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      local:
      - user:
          name: '{0}'
siblings:
- apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: other
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: other
    type: OIDC
    oidc:
      issuer: https://idp.example.org/realms/other
      clientID: keystone
      clientSecretRef:
        name: oidc-client
      caBundleSecretRef:
        name: ca
      identityProviderName: acme
    mappings:
    - remote:
      - type: HTTP_OIDC_SUB
      local:
      - user:
          name: '{0}'
