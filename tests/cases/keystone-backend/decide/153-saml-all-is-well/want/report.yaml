conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'True'
  reason: FederationObjectsProvisioned
  message: users log in through identity provider acme, protocol mapped
- type: MappingsReady
  status: 'True'
  reason: MappingsApplied
  message: 1 rules, 1 groups, 1 role assignments are applied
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
  serviceProvider:
    certificateNotAfter: '2036-01-01T00:00:00Z'
  samlSPMetadataSecretName: keystone-saml-sp-metadata
  applied:
    identityProviders:
    - name: acme
      mapping: acme-mapping
      protocols:
      - mapped
    groups:
    - name: eng
      id: group-eng
      grants:
      - role: member
        roleID: role-member
  accepted:
    settings:
      saml:
        idpEntityID: https://idp.example.org/saml
        idpMetadata:
          url: https://idp.example.org/saml/metadata
        protocolID: mapped
        identityProviderName: acme
        remoteIDAttribute: HTTP_MELLON_IDP
        sessionSeconds: 300
        emptyUserID: Refuse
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
