conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: WaitingForConfigProjection
  message: the objects are about to be created
- type: MappingsReady
  status: 'False'
  reason: ApplyingMappings
  message: the objects are about to be created
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: WaitingForConfigProjection: the objects are about to be created'
status:
  domainID: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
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
        adopted: true
  expiries: null
  nextExpiry: null
events: []
