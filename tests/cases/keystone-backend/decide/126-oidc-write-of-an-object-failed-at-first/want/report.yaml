conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: FederationObjectsReady
  status: 'False'
  reason: IdentityAPIError
  message: 'PATCH /OS-FEDERATION/identity_providers/acme: Keystone answered 500'
- type: MappingsReady
  status: 'True'
  reason: MappingsApplied
  message: 1 rules, 1 groups, 1 role assignments are applied
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'FederationObjectsReady: IdentityAPIError: PATCH /OS-FEDERATION/identity_providers/acme: Keystone answered 500'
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
- 'Warning IdentityAPIError: PATCH /OS-FEDERATION/identity_providers/acme: Keystone answered 500'
