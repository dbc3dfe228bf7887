apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneIdentityBackend
metadata:
  name: acme
  namespace: openstack
spec:
  keystoneRef:
    name: keystone
  domain:
    name: acme
    deletionPolicy: Delete
    description: People of realm acme
  type: OIDC
  oidc:
    issuer: https://127.0.0.11:8443/realms/acme
    # The operator fetches from a loopback or private address only with --allow-private-networks.
    # If the issuer has a public address, leave out the endpoints, and they are discovered.
    endpoints:
      authorizationEndpoint: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/auth
      tokenEndpoint: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/token
      jwksURI: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/certs
      userinfoEndpoint: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/userinfo
      endSessionEndpoint: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/logout
      introspectionEndpoint: https://127.0.0.11:8443/realms/acme/protocol/openid-connect/token/introspect
    clientID: keystone
    clientSecretRef:
      name: acme-client
    caBundleSecretRef:
      name: acme-ca
    oauth2Introspection:
      enabled: true
      # The public client of the openstack command.
      clientIDs: [openstack-cli]
  mappings:
    - remote:
        # {0}, {1} and {2} count the entries that give a value: an entry with anyOneOf only tests.
        - type: HTTP_OIDC_PREFERRED_USERNAME
        - type: HTTP_OIDC_GROUPS
        - type: HTTP_OIDC_SUB
        - type: HTTP_OIDC_ISS
          anyOneOf:
            - https://127.0.0.11:8443/realms/acme
      local:
        - user:
            # Unlike a name, the subject is never changed or given to someone else.
            id: "{2}"
            name: "{0}"
        - groups: "{1}"
          domain:
            name: acme
  groups:
    - name: eng
      roleAssignments:
        - role: member
          domain: true
    - name: ops
      roleAssignments:
        - role: reader
          domain: true
