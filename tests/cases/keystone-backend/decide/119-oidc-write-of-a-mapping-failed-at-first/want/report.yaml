conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: WaitingForConfigProjection
  message: the identity provider is enabled once ConfigProjected is True
- type: MappingsReady
  status: 'False'
  reason: IdentityAPIError
  message: 'PUT /OS-FEDERATION/mappings/acme-mapping: Keystone answered 500'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: sso.client is not mounted yet
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'MappingsReady: IdentityAPIError: PUT /OS-FEDERATION/mappings/acme-mapping: Keystone answered 500'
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
- 'Warning IdentityAPIError: PUT /OS-FEDERATION/mappings/acme-mapping: Keystone answered 500'
