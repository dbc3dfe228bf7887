base:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata: {name: corp, namespace: openstack}
  spec:
    keystoneRef: {name: keystone}
    domain: {name: corp}
    type: OIDC
    oidc: {issuer: "https://idp.example.org", clientID: keystone, clientSecretRef: {name: client}}
    groups: [{name: eng}]
    mappings:
      - &by-employee
        remote: [&employee {type: HTTP_OIDC_EMPLOYEE_ID}]
        local: [{user: {name: "{0}"}, group: &eng {name: eng, domain: {name: corp}}}]
parent:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: Keystone
  metadata: {name: keystone, namespace: openstack}
  spec:
    image: {repository: moorage/keystone}
    database: {embedded: {}}
    bootstrap: {adminPasswordSecretRef: {name: admin}}
cases:
  provider-renamed: {old: {}, new: {oidc: {identityProviderName: acme}}, held: [spec.oidc.identityProviderName]}
  provider-spelled-out: {old: {}, new: {oidc: {identityProviderName: corp}}}
  protocol-renamed: {old: {}, new: {oidc: {protocolID: mapped}}, held: [spec.oidc.protocolID]}
  issuer: {old: {}, new: {oidc: {issuer: "https://other.example.org"}}, held: [spec.oidc.issuer]}
  claim:
    old: {}
    new: {mappings: [&by-sub {remote: [&sub {type: HTTP_OIDC_SUB}], local: [{user: {name: "{0}"}, group: *eng}]}]}
    held: [spec.mappings]
  id-added:
    old: {}
    new: {mappings: [&with-id {remote: [*employee, *sub], local: [{user: {id: "{1}", name: "{0}"}, group: *eng}]}]}
    held: [spec.mappings]
  name-changed-beside-id:
    old: {mappings: [*with-id]}
    new: {mappings: [{remote: [*sub, {type: HTTP_OIDC_EMAIL}], local: [{user: {id: "{0}", name: "{1}"}, group: *eng}]}]}
  template:
    old: {}
    new: {mappings: [{remote: [*employee], local: [{user: {name: "corp-{0}"}, group: *eng}]}]}
    held: [spec.mappings]
  placeholder-shifted:
    old: {}
    new: {mappings: [{remote: [*sub, *employee], local: [{user: {name: "{0}"}, group: *eng}]}]}
    held: [spec.mappings]
  condition-added:
    old: {}
    new: {mappings: [{remote: [{type: HTTP_OIDC_GROUPS, anyOneOf: [eng]}, *employee], local: [{user: {name: "{0}"}, group: *eng}]}]}
  rule-appended: {old: {}, new: {mappings: [*by-employee, *by-sub]}}
  rule-prepended: {old: {}, new: {mappings: [*by-sub, *by-employee]}, held: [spec.mappings]}
  second-rule-changed: {old: {mappings: [*by-employee, *by-employee]}, new: {mappings: [*by-employee, *by-sub]}, held: [spec.mappings]}
  rule-removed: {old: {mappings: [*by-sub, *by-employee]}, warnings: [spec.mappings]}
  client-without-subjects: {old: {}, new: {oidc: {clientID: other}}}
  client-with-subjects:
    old: {mappings: [*by-sub]}
    new: {mappings: [*by-sub], oidc: {clientID: other}}
    warnings: [spec.oidc.clientID]
  group-renamed: {old: {groups: [{name: dev}]}, warnings: [spec.groups]}
  unverified-introspection:
    new: {oidc: {oauth2Introspection: {enabled: true, tlsVerify: false}}}
    warnings: [spec.oidc.oauth2Introspection.tlsVerify]
  rescoping-29.0.1: {parent: {image: {tag: 29.0.1}}, warnings: [spec.keystoneRef], asserts: upgrade to 29.0.2}
  rescoping-29.0.2: {parent: {image: {tag: 29.0.2}}}
