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
  status: 'False'
  reason: RefusedByKeystone
  message: 'PATCH /OS-FEDERATION/mappings/acme-mapping: Keystone answered 400: Additional properties are not allowed'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'MappingsReady: RefusedByKeystone: PATCH /OS-FEDERATION/mappings/acme-mapping: Keystone answered 400: Additional properties are not allowed'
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
events:
- 'Warning RefusedByKeystone: PATCH /OS-FEDERATION/mappings/acme-mapping: Keystone answered 400: Additional properties are not allowed'
