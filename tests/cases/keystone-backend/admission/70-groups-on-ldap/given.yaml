asserts: groups are only supported on federation backends
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: groups-on-ldap
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: d70
    type: LDAP
    ldap:
      url: ldaps://ldap.corp.example.org:636
      bindCredentialsSecretRef:
        name: corp-ldap-bind
      suffix: dc=corp,dc=example,dc=org
      users:
        treeDN: ou=people,dc=corp,dc=example,dc=org
    groups:
    - name: g
