conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: FederationObjectsReady
  status: 'True'
  reason: FederationObjectsProvisioned
  message: people log in
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: MappingsReady
  status: 'True'
  reason: MappingsApplied
  message: 1 rules, 1 groups, 1 role assignments are applied
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'True'
  reason: AllReady
  message: all conditions are True
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: null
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
- 'Warning WaitingForKeystoneAPI: the API of Keystone keystone is not up'
