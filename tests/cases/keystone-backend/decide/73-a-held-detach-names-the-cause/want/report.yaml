conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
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
  message: 'waiting until the Keystone Deployment no longer mounts keystone.corp.conf; Keystone keystone is not Ready: SecretsReady: Secret db does not
    exist. Deletion resumes once that is resolved'
status: {}
events: []
