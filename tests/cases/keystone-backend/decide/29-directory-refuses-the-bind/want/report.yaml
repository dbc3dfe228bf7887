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
  message: 'configured, but the directory probe fails: ldap://x: invalidCredentials'
- type: DirectoryReachable
  status: 'False'
  reason: BindFailed
  message: 'ldap://x: invalidCredentials'
status: {}
events:
- 'Warning DirectoryProbeFailed: BindFailed: ldap://x: invalidCredentials'
