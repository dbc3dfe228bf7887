case: B03
asserts: user_enabled_attribute
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: b03-mask-without-attribute
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: d59
    type: LDAP
    ldap:
      url: ldaps://ldap.corp.example.org:636
      bindCredentialsSecretRef:
        name: corp-ldap-bind
      suffix: dc=corp,dc=example,dc=org
      users:
        treeDN: ou=people,dc=corp,dc=example,dc=org
    extraOptions:
      user_enabled_mask: '2'
