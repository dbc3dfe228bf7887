conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: WaitingForMappings
  message: the identity provider is enabled once MappingsReady is True
- type: MappingsReady
  status: 'False'
  reason: RoleOrProjectNotFound
  message: role 'pilot' not found. Correct the name, or create it
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'MappingsReady: RoleOrProjectNotFound: role ''pilot'' not found. Correct the name, or create it'
status:
  metadata: null
  serviceProvider: null
  samlSPMetadataSecretName: null
  applied:
    identityProviders:
    - name: acme
      mapping: acme-mapping
      protocols: []
    groups:
    - name: eng
      id: group-eng
      grants: []
  expiries: null
  nextExpiry: null
events:
- 'Warning RoleOrProjectNotFound: role ''pilot'' not found. Correct the name, or create it'
