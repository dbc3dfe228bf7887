refusedBy: webhook
errors:
- 'spec.ldap.suffix: Invalid value: "nonsense": is not a DN: write one such as ou=people,dc=example,dc=org'
- 'spec.ldap.users.filter: Invalid value: "(uid=*": is not a filter in balanced parentheses, so every search fails: write it like (objectClass=person),
  and parentheses of values as \28 and \29'
- 'spec.ldap.users.objectClass: Invalid value: "a b": is not an attribute or object class name, such as uid or inetOrgPerson'
- 'spec.ldap.users.nameAttribute: Invalid value: "uid)(objectClass=*": is not an attribute or object class name, such as uid or inetOrgPerson'
- 'spec.ldap.groups.memberAttribute: Invalid value: "member;range=0-1": is not an attribute or object class name, such as uid or inetOrgPerson'
- 'spec.ldap.users.idAttribute: Required value: by default, users with the same cn share one ID. If Keystone already knows these users, keep their IDs with
  idAttribute: cn. Otherwise write a unique attribute, usually that of nameAttribute'
- 'spec.extraOptions[user_enabled_attribute]: Invalid value: "user Account": is not an attribute or object class name, such as uid or inetOrgPerson'
warnings:
- 'spec.extraOptions[debug_level]: ''4095'' writes LDAP traffic, including passwords, to Keystone''s log: remove it after debugging'
- 'spec.extraOptions[tls_req_cert]: ''never'' lets an attacker impersonate the directory and read passwords, and cannot be combined with a verified directory:
  remove it, and provide the CA in spec.ldap.tls'
