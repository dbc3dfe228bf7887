conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: MappingsReady
  status: 'True'
  reason: MappingsApplied
  message: 1 rules, 1 groups, 1 role assignments are applied
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: FederationObjectsReady
  status: 'False'
  reason: IdentityProviderDisabled
  message: nobody can log in any more
- type: Ready
  status: 'False'
  reason: FederationTeardownFailed
  message: 'DELETE /OS-FEDERATION/identity_providers/acme: Keystone answered 500. It will be retried'
status:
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
- 'Warning FederationTeardownFailed: DELETE /OS-FEDERATION/identity_providers/acme: Keystone answered 500. It will be retried'
