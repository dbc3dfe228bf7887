conditions:
- type: DomainReady
  status: 'False'
  reason: DomainNotFound
  message: no domain 'corp' exists; create it, or use mode Manage in a new backend
- type: FederationObjectsReady
  status: 'False'
  reason: DomainNotReady
  message: 'DomainReady: DomainNotFound'
- type: MappingsReady
  status: 'False'
  reason: DomainNotReady
  message: 'DomainReady: DomainNotFound'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DomainNotFound: no domain ''corp'' exists; create it, or use mode Manage in a new backend'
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
events: []
