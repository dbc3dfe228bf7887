case: K13
asserts: spec.saml.protocolID
object:
  apiVersion: keystone.openstack.c5c3.io/v1alpha1
  kind: KeystoneIdentityBackend
  metadata:
    name: corp-saml
    namespace: openstack
  spec:
    keystoneRef:
      name: keystone
    domain:
      name: corp
    type: SAML
    saml:
      idpEntityID: https://idp.example.org/saml
      idpMetadata:
        url: https://idp.example.org/saml/metadata
      protocolID: cors
    mappings:
    - remote:
      - type: HTTP_MELLON_NAME_ID
      local:
      - user:
          name: '{0}'
