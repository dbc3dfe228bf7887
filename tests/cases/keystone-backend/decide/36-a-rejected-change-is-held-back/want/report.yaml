conditions:
- type: DomainReady
  status: 'True'
  reason: DomainProvisioned
  message: domain 'corp' exists
- type: ConfigProjected
  status: 'False'
  reason: ChangeHeldBack
  message: 'Keystone keeps the previous configuration because the new one does not work: ldap://x: the users have no readable attribute displayName. Fix
    spec.ldap or its Secrets, or force this change with the annotation moorage.internal/force-rollout=2-0a1b2c3d'
- type: Ready
  status: 'False'
  reason: NotAllReady
  message: 'ConfigProjected: ChangeHeldBack: Keystone keeps the previous configuration because the new one does not work: ldap://x: the users have no readable
    attribute displayName. Fix spec.ldap or its Secrets, or force this change with the annotation moorage.internal/force-rollout=2-0a1b2c3d'
- type: DirectoryReachable
  status: 'False'
  reason: NameAttributeMissing
  message: 'ldap://x: the users have no readable attribute displayName'
status: {}
events:
- 'Warning ChangeHeldBack: Keystone keeps the previous configuration because the new one does not work: ldap://x: the users have no readable attribute displayName.
  Fix spec.ldap or its Secrets, or force this change with the annotation moorage.internal/force-rollout=2-0a1b2c3d'
- 'Warning DirectoryProbeFailed: NameAttributeMissing: ldap://x: the users have no readable attribute displayName'
