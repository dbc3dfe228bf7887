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
  status: 'True'
  reason: MappingsApplied
  message: 1 rules, 1 groups, 1 role assignments are applied
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: pods with the previous configuration are still running
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: pods with the previous configuration are still running'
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
events: []
