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
status:
  domainID: 6b1f0f5c3f0a4a559d0e2f9c1f6f7a11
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
