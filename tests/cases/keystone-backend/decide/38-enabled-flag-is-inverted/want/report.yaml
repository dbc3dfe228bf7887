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
  message: 'configured, but the directory probe fails: ldap://x: set user_enabled_invert'
- type: DirectoryReachable
  status: 'False'
  reason: EnabledFlagInverted
  message: 'ldap://x: set user_enabled_invert'
status: {}
events:
- 'Warning DirectoryProbeFailed: EnabledFlagInverted: ldap://x: set user_enabled_invert'
