conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'True'
  reason: FederationObjectsProvisioned
  message: users log in through identity provider acme, protocol openid
- type: MappingsReady
  status: 'True'
  reason: MappingsApplied
  message: '1 rules, 1 groups, 1 role assignments are applied. Caution: spec.mappings[0].local[0]: a group of LDAP backend dir'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: 'every replica runs this backend''s configuration, with the last good metadata of its provider: fetching https://idp.example.org/x failed'
- type: Ready
  status: 'True'
  reason: AllReady
  message: all conditions are True
status:
  metadata:
    fetchedAt: '2026-01-01T10:00:00Z'
    validUntil: '2026-02-01T00:00:00Z'
    stale: true
  serviceProvider: null
  samlSPMetadataSecretName: null
  applied:
    identityProviders:
    - name: acme
      mapping: acme-mapping
      protocols:
      - openid
    groups:
    - name: eng
      id: group-eng
      grants:
      - role: member
        roleID: role-member
  accepted:
    settings:
      oidc:
        issuer: https://idp.example.org/realms/corp
        endpoints:
          authorizationEndpoint: https://idp.example.org/realms/corp/authorizationEndpoint
          tokenEndpoint: https://idp.example.org/realms/corp/tokenEndpoint
          jwksURI: https://idp.example.org/realms/corp/jwksURI
        clientID: keystone
        clientSecretRef:
          name: client
        protocolID: openid
        identityProviderName: acme
        remoteIDAttribute: HTTP_OIDC_ISS
        scopes:
        - openid
        - email
        - profile
        responseType: code
        emptyUserID: Refuse
        sessionType: client-cookie
        stateInputHeaders: none
      mappings:
      - local:
        - user:
            name: '{0}'
          group:
            name: eng
            domain:
              name: corp
        remote:
        - type: HTTP_OIDC_ISS
          anyOneOf:
          - https://idp.example.org/realms/corp
        - type: HTTP_OIDC_PREFERRED_USERNAME
      groups:
      - name: eng
        roleAssignments:
        - role: member
          domain: true
    idSources:
    - '{HTTP_OIDC_PREFERRED_USERNAME}'
  expiries: null
  nextExpiry: null
events:
- 'Warning MappingCaution: spec.mappings[0].local[0]: a group of LDAP backend dir'
