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
  message: 1 rules, 1 groups, 1 role assignments are applied
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: the Keystone Deployment mounts an older sso.client
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForProjection: the Keystone Deployment mounts an older sso.client'
status:
  metadata: null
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
events: []
