case: B31, K14
asserts: ''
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
    mappings:
    - remote:
      - type: HTTP_OIDC_ISS
        anyOneOf:
        - https://idp.example.org/realms/corp
      - type: HTTP_OIDC_PREFERRED_USERNAME
      local:
      - user:
          name: '{1}'
        group:
          name: federated-users
          domain:
            name: corp
    groups:
    - name: federated-users
      roleAssignments:
      - role: member
        domain: true
