conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
  observed_generation: 1
  last_transition_time: '2026-01-01T00:00:00Z'
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: domain 'corp' was deleted or renamed in Keystone; the pods roll once it exists again
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: domain ''corp'' was deleted or renamed in Keystone; the pods roll once it exists again'
status:
  domainLost: true
  accepted:
    settings:
      ldap:
        url: ldaps://ldap.corp.example.org:636
        bindCredentialsSecretRef:
          name: corp-ldap-bind
        suffix: dc=corp,dc=example,dc=org
        users:
          treeDN: ou=people,dc=corp,dc=example,dc=org
        readOnly: true
    idSources: []
  expiries: null
  nextExpiry: null
events: []
