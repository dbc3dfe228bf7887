conditions:
- type: DomainReady
  status: 'False'
  reason: IdentityAPIError
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: Ready
  status: 'False'
  reason: Deleting
  message: 'waiting up to 90 s: a request to create domain ''corp'' (id 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11) may still complete. Set spec.domain.deletionPolicy
    to Retain to leave the domain and finish'
status: {}
events: []
