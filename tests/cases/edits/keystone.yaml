base:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: Keystone
  metadata: {name: keystone, namespace: openstack}
  spec:
    image: {repository: moorage/keystone, tag: 30.0.0}
    database: {host: db.example.org, database: keystone, secretRef: {name: db}}
    bootstrap: {adminPasswordSecretRef: {name: admin}}
cases:
  readable-values: {new: {extraConfig: {token: {expiration: "+7200", caching: "Off", cache_time: ""}}}}
  wrong-type: {new: &mistyped {extraConfig: {token: {expiration: 1h}}}, errors: &expiration ["spec.extraConfig[token][expiration]"]}
  out-of-bounds: {new: {extraConfig: {token: {expiration: "-1"}}}, errors: *expiration}
  wrong-type-stored: {old: *mistyped, new: *mistyped, warnings: *expiration}
  wrong-type-replaced-by-another: {old: *mistyped, new: {extraConfig: {token: {expiration: hunter2}}}, errors: *expiration}
  wrong-type-in-another-spelling:
    new: {image: {tag: 29.0.2}, extraConfig: {Token: {expiration: 1h}, assignment: {cache_time: soon}}}
    errors:
      - spec.extraConfig[Token]
      - spec.extraConfig[assignment]
      - spec.extraConfig[Token][expiration]
      - spec.extraConfig[assignment][cache_time]
  wrong-choice:
    new: {extraConfig: {identity: {password_hash_algorithm: md5}}}
    errors: ["spec.extraConfig[identity][password_hash_algorithm]"]
  admin-token: {new: &token {extraConfig: {DEFAULT: {admin_token: hunter2}}}, errors: &admin ["spec.extraConfig[DEFAULT][admin_token]"]}
  admin-token-stored: {old: *token, new: *token, warnings: *admin, asserts: is ignored}
  admin-token-in-a-plugin:
    new: {plugins: [{name: mine, configSection: DEFAULT, config: {admin_token: hunter2}}]}
    errors: ["spec.plugins[0].config[admin_token]"]
  command: {new: {extraConfig: {saml: {xmlsec1_binary: /bin/sh}}}, errors: ["spec.extraConfig[saml][xmlsec1_binary]"]}
  usual-command: {new: {extraConfig: {saml: {xmlsec1_binary: /usr/bin/xmlsec1}}}}
  own-file-as-logging-config:
    new: {plugins: [{name: mine, configSection: DEFAULT, config: {log-config: /etc/keystone/keystone.conf.d/keystone.conf}}]}
    errors: ["spec.plugins[0].config[log-config]"]
  weakened:
    new: {extraConfig: {DEFAULT: {insecure_debug: "1"}, token: {revoke_by_id: "no"}, tokenless_auth: {trusted_issuer: CN=ca}}}
    warnings:
      - spec.extraConfig[DEFAULT][insecure_debug]
      - spec.extraConfig[token][revoke_by_id]
      - spec.extraConfig[tokenless_auth][trusted_issuer]
  lockout:
    new: {extraConfig: {auth: {methods: token}, token: {expiration: "0"}, identity: {domain_specific_drivers_enabled: "no"}}}
    warnings:
      - spec.extraConfig[auth][methods]
      - spec.extraConfig[token][expiration]
      - spec.extraConfig[identity][domain_specific_drivers_enabled]
      - spec.extraConfig[auth][methods]  # the other dropped methods
  password-among-methods:
    new: {extraConfig: {auth: {methods: "token, password"}}}
    warnings: ["spec.extraConfig[auth][methods]"]
  added-method:
    new: {extraConfig: {auth: {methods: "external,password,token,oauth1,mapped,application_credential,ec2credential,totp"}}}
  open-policy:
    new: {policyOverrides: {rules: {"identity:create_user": "role:admin or @", "identity:get_user": "role:reader"}}}
    warnings: ["spec.policyOverrides.rules[identity:create_user]"]
  id-generator:
    old: {}
    new: {extraConfig: {identity_mapping: {generator: other}}}
    held: ["spec.extraConfig[identity_mapping][generator]"]
  identity-driver-in-a-plugin:
    old: {}
    new: {plugins: [{name: mine, configSection: Identity, config: {driver: ldap}}]}
    held: ["spec.extraConfig[identity][driver]"]
  defaults-spelled-out: {old: {}, new: {extraConfig: {identity_mapping: {generator: sha256, backward_compatible_ids: "Yes"}}}}
  misread-enabled-flag:
    new: &misread {image: {tag: 27.0.0}, extraConfig: {identity: {driver: ldap}, ldap: {user_enabled_attribute: active}}}
    warnings: &ldap ["spec.extraConfig[ldap]"]
    errors: *ldap
  misread-enabled-flag-stored: {old: *misread, new: *misread, warnings: *ldap}
  assignment-driver: {old: {}, new: {extraConfig: {assignment: {driver: other}}}, warnings: ["spec.extraConfig[assignment][driver]"]}
  database-host: {old: {}, new: {database: {host: other.example.org}}, warnings: [spec.database.host]}
  default-port-spelled-out: {old: {}, new: {database: {port: 3306}}}
