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
  message: 'configured, but the directory''s health check fails: ldap://x: returned a referral to y'
- type: DirectoryReachable
  status: 'False'
  reason: ReferralReturned
  message: 'ldap://x: returned a referral to y'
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
- 'Warning DirectoryProbeFailed: ReferralReturned: ldap://x: returned a referral to y'
