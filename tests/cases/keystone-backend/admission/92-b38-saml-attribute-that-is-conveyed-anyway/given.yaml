case: B38
asserts: already forwarded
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
        secretRef:
          name: idp-metadata
      forwardAttributes:
      - groups
      - name_id
