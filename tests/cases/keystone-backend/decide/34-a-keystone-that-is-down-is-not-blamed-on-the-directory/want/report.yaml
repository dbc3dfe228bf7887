conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: WaitingForRollout
  message: 'every replica has this configuration, but not all are ready; Keystone keystone is not Ready: DeploymentReady: 0 of 1 replicas are ready'
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: WaitingForRollout: every replica has this configuration, but not all are ready; Keystone keystone is not Ready: DeploymentReady:
    0 of 1 replicas are ready'
- type: DirectoryReachable
  status: 'True'
  reason: DirectoryAnswers
  message: it answers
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
