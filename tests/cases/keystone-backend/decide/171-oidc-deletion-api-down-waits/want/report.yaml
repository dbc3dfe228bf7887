conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: FederationObjectsReady
  status: 'True'
  reason: FederationObjectsProvisioned
  message: people log in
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
- type: Ready
  status: 'False'
  reason: Deleting
  message: waiting for the API of Keystone keystone to delete the federation objects. It will be retried
status: {}
events: []
