conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForProjection
  message: bind Secret corp-ldap-bind does not exist
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForProjection: bind Secret corp-ldap-bind does not exist'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning IdentityBackendSkipped: bind Secret corp-ldap-bind does not exist'
