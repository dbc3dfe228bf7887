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
  message: 'configured, but the directory probe fails: ldap://x: returned a referral to y'
- type: DirectoryReachable
  status: 'False'
  reason: ReferralReturned
  message: 'ldap://x: returned a referral to y'
status: {}
events:
- 'Warning DirectoryProbeFailed: ReferralReturned: ldap://x: returned a referral to y'
