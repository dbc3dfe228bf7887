conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: RefusedByKeystone
  message: 'identity provider: Invalid input for field description'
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
  message: 'FederationObjectsReady: RefusedByKeystone: identity provider: Invalid input for field description'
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
- 'Warning RefusedByKeystone: identity provider: Invalid input for field description'
