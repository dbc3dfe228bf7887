conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: NoMappingRules
  message: spec.mappings is empty, so the identity provider is disabled; declare at least one rule
- type: MappingsReady
  status: 'False'
  reason: NoMappingRules
  message: spec.mappings is empty, so the identity provider is disabled; declare at least one rule
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: NoMappingRules: spec.mappings is empty, so the identity provider is disabled; declare at least one rule'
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
  expiries: null
  nextExpiry: null
events:
- 'Warning NoMappingRules: spec.mappings is empty, so the identity provider is disabled; declare at least one rule'
