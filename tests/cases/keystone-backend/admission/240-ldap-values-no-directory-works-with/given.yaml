case: ''
asserts: balanced parentheses
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-ldap
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: corp
    type: LDAP
    ldap:
      url: ldaps://ldap.example.org
      bindCredentialsSecretRef:
        name: bind
      suffix: nonsense
      users:
        treeDN: ou=people,dc=corp,dc=example,dc=org
        filter: (uid=*
        nameAttribute: uid)(objectClass=*
        objectClass: a b
      groups:
        treeDN: OU=My Groups, DC=corp
        filter: (&(objectClass=groupOfNames)(cn=os-*))
        memberAttribute: member;range=0-1
    extraOptions:
      tls_req_cert: never
      debug_level: "4095"
      user_enabled_attribute: user Account
