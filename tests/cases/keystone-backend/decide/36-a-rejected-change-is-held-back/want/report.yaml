conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: ChangeHeldBack
  message: 'ldap://x: the users have no readable attribute displayName. Keystone keeps the previous configuration'
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: ChangeHeldBack: ldap://x: the users have no readable attribute displayName. Keystone keeps the previous configuration'
- type: DirectoryReachable
  status: 'False'
  reason: NameAttributeMissing
  message: 'ldap://x: the users have no readable attribute displayName'
status:
  expiries: null
  nextExpiry: null
events:
- 'Warning ChangeHeldBack: ldap://x: the users have no readable attribute displayName. Keystone keeps the previous configuration'
- 'Warning DirectoryProbeFailed: NameAttributeMissing: ldap://x: the users have no readable attribute displayName'
