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
  reason: RoleOrProjectNotFound
  message: role 'pilot', project 'nowhere' of domain 'corp' not found
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'MappingsReady: RoleOrProjectNotFound: role ''pilot'', project ''nowhere'' of domain ''corp'' not found'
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
- 'Warning RoleOrProjectNotFound: role ''pilot'', project ''nowhere'' of domain ''corp'' not found'
