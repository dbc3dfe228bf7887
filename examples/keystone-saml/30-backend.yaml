apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: corp
  namespace: openstack
spec:
  keystoneRef:
    name: keystone
  domain:
    name: corp
    deletionPolicy: Delete
    description: People of realm corp
  type: SAML
  saml:
    idpEntityID: https://127.0.0.11:8443/realms/corp
    idpMetadata:
      secretRef:
        name: corp-metadata
    forwardAttributes:
      - subject
      - username
      - groups
  mappings:
    - remote:
        - type: HTTP_MELLON_USERNAME
        - type: HTTP_MELLON_GROUPS
        - type: HTTP_MELLON_SUBJECT
        - type: HTTP_MELLON_IDP
          anyOneOf:
            - https://127.0.0.11:8443/realms/corp
      local:
        - user:
            # Unlike a name, the subject is never changed or given to someone else.
            id: "{2}"
            name: "{0}"
        - groups: "{1}"
          domain:
            name: corp
  groups:
    - name: eng
      roleAssignments:
        - role: member
          domain: true
    - name: ops
      roleAssignments:
        - role: reader
          domain: true
