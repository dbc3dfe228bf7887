conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: 'every replica has this configuration, but not all are ready (one may wait for the directory: see condition DirectoryReachable)'
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: every replica has this configuration, but not all are ready (one may wait for the directory: see condition
    DirectoryReachable)'
- type: DirectoryReachable
  status: 'False'
  reason: AddressUnreachable
  message: no answer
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
events:
- 'Warning DirectoryProbeFailed: AddressUnreachable: no answer'
