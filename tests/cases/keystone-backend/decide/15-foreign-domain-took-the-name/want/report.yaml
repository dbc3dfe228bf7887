conditions:
- type: DomainReady
  status: 'False'
  reason: DomainAlreadyExists
  message: domain 'corp' (id 4ae7b0) was not created by this backend; rename it
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: domain 'corp' was deleted or renamed in Keystone; the pods roll once it exists again
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'DomainReady: DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; rename it'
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
events:
- 'Warning DomainAlreadyExists: domain ''corp'' (id 4ae7b0) was not created by this backend; rename it'
