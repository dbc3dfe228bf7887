conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'True'
  reason: AllReady
  message: all conditions are True
- type: DirectoryReachable
  status: 'True'
  reason: DirectoryAnswers
  message: bind works and 3 users stand below ou=people
status:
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
