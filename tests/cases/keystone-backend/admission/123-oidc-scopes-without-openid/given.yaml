asserts: spec.oidc.scopes
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-oidc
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
      scopes:
      - email
