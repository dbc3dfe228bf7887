conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: RemoteIDTaken
  message: 'remote id https://idp.example.org/realms/corp is registered with identity provider theirs, and must be unique: remove it there, or attach to
    another issuer'
- type: MappingsReady
  status: 'False'
  reason: ApplyingMappings
  message: identity provider acme does not exist yet
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: sso.client is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: RemoteIDTaken: remote id https://idp.example.org/realms/corp is registered with identity provider theirs, and must be
    unique: remove it there, or attach to another issuer'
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
      grants:
      - role: member
        roleID: role-member
  expiries: null
  nextExpiry: null
events:
- 'Warning RemoteIDTaken: remote id https://idp.example.org/realms/corp is registered with identity provider theirs, and must be unique: remove it there,
  or attach to another issuer'
