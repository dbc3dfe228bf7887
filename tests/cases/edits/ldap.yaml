base:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata: {name: corp, namespace: openstack}
  spec:
    keystoneRef: {name: keystone}
    domain: {name: corp}
    type: LDAP
    ldap:
      url: ldap://ldap.example.org
      bindCredentialsSecretRef: {name: bind}
      suffix: dc=corp
      users: {treeDN: "ou=people,dc=corp", idAttribute: uid}
      groups: {treeDN: "ou=groups,dc=corp"}
parent:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: Keystone
  metadata: {name: keystone, namespace: openstack}
  spec:
    image: {repository: moorage/keystone}
    database: {embedded: {}}
    bootstrap: {adminPasswordSecretRef: {name: admin}}
cases:
  user-id: {old: {}, new: {ldap: {users: {idAttribute: mail}}}, held: [spec.ldap.users.idAttribute]}
  user-id-removed: {old: {}, new: {ldap: {users: {idAttribute: null}}}, held: [spec.ldap.users.idAttribute]}
  group-id: {old: {}, new: {ldap: {groups: {idAttribute: gidNumber}}}, held: [spec.ldap.groups.idAttribute]}
  letter-case-and-default: {old: {}, new: {ldap: {users: {idAttribute: UID}, groups: {idAttribute: cn}}}}
  address-and-mail: {old: {}, new: {ldap: {url: "ldap://other.example.org", users: {mailAttribute: email}}}}
  groups-removed: {old: {}, new: {ldap: {groups: null}}, warnings: [spec.ldap.groups]}
  groups-added: {old: {ldap: {groups: null}}, new: {ldap: {groups: {idAttribute: gidNumber}}}}
  enabled-flag-ignored:
    new: {extraOptions: {user_enabled_attribute: active, user_attribute_ignore: "mail, enabled"}}
    warnings: [spec.extraOptions]
  enabled-flag-27.0.0:
    new: &flag {extraOptions: {user_enabled_attribute: active}}
    parent: {image: {tag: 27.0.0}}
    warnings: &affected ["spec.extraOptions[user_enabled_attribute]"]
    errors: *affected
    asserts: upgrade to 27.0.1
  enabled-flag-stored: {old: *flag, new: *flag, parent: {image: {tag: 27.0.0}}, warnings: *affected}
  enabled-flag-that-every-release-converts: {new: {extraOptions: {user_enabled_attribute: enabled}}, parent: {image: {tag: 27.0.0}}}
  enabled-flag-28.0.0: {new: *flag, parent: {image: {tag: v28.0.0-r1}}, warnings: *affected, errors: *affected, asserts: upgrade to 28.0.1}
  enabled-flag-series: {new: *flag, parent: {image: {tag: "2025.1"}}, warnings: *affected, asserts: may let}
  enabled-flag-27.0.1: {new: *flag, parent: {image: {tag: 27.0.1}}}
  enabled-flag-29.0.0: {new: *flag, parent: {image: {tag: 29.0.0}}}
  enabled-flag-default: {parent: {image: {tag: 27.0.0}}}
  enabled-flag-masked:
    new: {extraOptions: {user_enabled_attribute: userAccountControl, user_enabled_mask: "2", user_enabled_default: "512"}}
    parent: {image: {tag: 27.0.0}}
