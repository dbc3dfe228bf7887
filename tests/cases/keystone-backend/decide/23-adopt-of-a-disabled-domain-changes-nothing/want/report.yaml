conditions:
- type: DomainReady
  status: 'True'
  reason: DomainAdopted
  message: domain 'corp' exists; it is disabled, and mode Adopt never changes that
- type: ConfigProjected
  status: 'True'
  reason: ConfigProjected
  message: every replica runs this backend's configuration
- type: Ready
  status: 'False'
  reason: DomainDisabled
  message: 'domain ''corp'' exists; it is disabled, and mode Adopt never changes that. To allow logins: openstack domain set --enable corp'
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
