base:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata: {name: corp, namespace: openstack}
  spec:
    keystoneRef: {name: keystone}
    domain: {name: corp}
    type: SAML
    saml:
      idpEntityID: https://idp.example.org
      idpMetadata: {secretRef: {name: metadata}}
      attributeAliases: {username: "urn:oid:2.16.840.1.113730.3.1.3"}
    groups: [{name: eng}]
    mappings:
      - remote: [{type: HTTP_MELLON_USERNAME}]
        local: [{user: {name: "{0}"}, group: {name: eng, domain: {name: corp}}}]
cases:
  alias-repointed: {old: {}, new: {saml: {attributeAliases: {username: "urn:oid:1.3.6.1.1.16.4"}}}, held: [spec.mappings]}
  alias-added: {old: {}, new: {saml: {attributeAliases: {mail: "urn:oid:2.5.4.3"}}}}
  protocol-renamed: {old: {}, new: {saml: {protocolID: saml2}}, held: [spec.saml.protocolID]}
  entity-id: {old: {}, new: {saml: {idpEntityID: "urn:other"}}, held: [spec.saml.idpEntityID]}
