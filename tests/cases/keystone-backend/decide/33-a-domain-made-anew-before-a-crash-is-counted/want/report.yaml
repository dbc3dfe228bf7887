conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: domain 'corp' was deleted or renamed in Keystone; the pods roll once it exists again
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: domain ''corp'' was deleted or renamed in Keystone; the pods roll once it exists again'
status:
  domainID: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
  domainLost: null
  domainRenewals: 2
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
