asserts: exactly one of project, domainName or system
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
      - type: HTTP_OIDC_PREFERRED_USERNAME
      local:
      - user:
          name: '{0}'
    groups:
    - name: a
      extraRoleAssignments:
      - {role: member}
      - {role: member, domainName: corp, system: true}
      - {role: member, system: true, inherited: true}
      - {role: member, domainName: corp, inherited: true, roleDomain: corp}
