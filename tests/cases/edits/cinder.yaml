base:
  apiVersion: cinder.openstack.c5c3.io/v1alpha1
  kind: Cinder
  metadata: {name: cinder, namespace: openstack}
  spec:
    openStackRelease: "2026.2"
    image: {repository: moorage/cinder, tag: 29.0.0}
    database: {host: db.example.org, database: cinder, secretRef: {name: db}}
    messaging: {hosts: [broker.example.org], secretRef: {name: broker}, tls: {}}
    keystoneEndpoint: http://keystone.example.org:5000/v3
    serviceUser: {secretRef: {name: service-user}}
    backup:
      enabled: true
      ceph: {pool: backups, user: backup, monitors: [mon], networks: [10.0.0.0/24], keySecretRef: {name: key}}
cases:
  noauth: {new: &open {extraConfig: {DEFAULT: {auth_strategy: noauth}}}, errors: &strategy ["spec.extraConfig[DEFAULT][auth_strategy]"]}
  noauth-stored: {old: *open, new: *open, warnings: *strategy, asserts: is ignored}
  noauth-replaced-by-another: {old: *open, new: {extraConfig: {DEFAULT: {auth_strategy: noauth_include_project_id}}}, errors: *strategy}
  keystone: {new: {extraConfig: {DEFAULT: {auth_strategy: keystone}}}}
  commands:
    new:
      extraConfig:
        DEFAULT: {backdoor_port: "0", config_source: other, rootwrap_config: "x sh -c id"}
        cinder_sys_admin: {helper_command: id}
    errors:
      - spec.extraConfig[DEFAULT][backdoor_port]
      - spec.extraConfig[DEFAULT][config_source]
      - spec.extraConfig[DEFAULT][rootwrap_config]
      - spec.extraConfig[cinder_sys_admin][helper_command]
  command-in-an-unknown-release:
    new: {openStackRelease: "2027.1", image: {tag: 30.0.0}, extraConfig: {PRIVSEP_OSBRICK: {helper_command: id}}}
    errors: ["spec.extraConfig[PRIVSEP_OSBRICK][helper_command]"]
    warnings: ["spec.extraConfig[PRIVSEP_OSBRICK][helper_command]", spec.extraConfig]
  weakened:
    new:
      extraConfig:
        barbican: {verify_ssl: "false"}
        keystone_authtoken: {insecure: "on", service_token_roles_required: "false"}
        oslo_messaging_rabbit: {ssl: "false"}
        oslo_policy: {enforce_new_defaults: "false"}
    warnings:
      - spec.extraConfig[barbican][verify_ssl]
      - spec.extraConfig[keystone_authtoken][insecure]
      - spec.extraConfig[keystone_authtoken][service_token_roles_required]
      - spec.extraConfig[oslo_messaging_rabbit][ssl]
      - spec.extraConfig[oslo_policy][enforce_new_defaults]
  protection-spelled-out: {new: {extraConfig: {keystone_authtoken: {insecure: "false"}, barbican: {verify_ssl: "true"}}}}
  wrong-types:
    new: {extraConfig: {DEFAULT: {quota_volumes: many}, backend_defaults: {reserved_percentage: "101"}}}
    errors: ["spec.extraConfig[DEFAULT][quota_volumes]", "spec.extraConfig[backend_defaults][reserved_percentage]"]
  name-template:
    old: {}
    new: {extraConfig: {DEFAULT: {volume_name_template: vol-%s}}}
    held: ["spec.extraConfig[DEFAULT][volume_name_template]"]
  fixed-key-removed:
    old: {extraConfig: {key_manager: {fixed_key: hunter2}}}
    new: {}
    held: ["spec.extraConfig[key_manager][fixed_key]"]
  backup-pool: {old: {}, new: {backup: {ceph: {pool: other}}}, warnings: [spec.backup.ceph.pool]}
  database-host: {old: {}, new: {database: {host: other.example.org}}, warnings: [spec.database.host]}
  keystone-host: {old: {}, new: {keystoneEndpoint: "http://other.example.org/v3"}, warnings: [spec.keystoneEndpoint]}
  keystone-scheme: {old: {}, new: {keystoneEndpoint: "https://keystone.example.org/v3"}}
  policy-rule-lost:
    old: {policyOverrides: {rules: {"volume:delete": "role:admin"}}}
    new: {}
    held: ["spec.policyOverrides.rules[volume:delete]"]
