apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: people
  namespace: openstack
spec:
  keystoneRef:
    name: keystone
  domain:
    name: people
    deletionPolicy: Delete
    description: People of Pocket-ID
  type: OIDC
  oidc:
    issuer: https://id.example.org
    clientID: keystone
    clientSecretRef:
      name: keystone-at-pocket-id
    scopes: [openid, email, profile, groups]
  mappings:
    - remote:
        - type: HTTP_OIDC_PREFERRED_USERNAME
        - type: HTTP_OIDC_GROUPS
        - type: HTTP_OIDC_SUB
        - type: HTTP_OIDC_ISS
          anyOneOf:
            - https://id.example.org
      local:
        - user:
            # Unlike a name, the subject is never changed or given to someone else.
            id: "{2}"
            name: "{0}"
        - groups: "{1}"
          domain:
            name: people
  groups:
    - name: staff
      roleAssignments:
        - role: member
          domain: true
