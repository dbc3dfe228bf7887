Holding:
  reason: ChangeHeldBack
  message: 'Keystone keeps the previous configuration because the new one does not work: ldap://x: the users have no readable attribute displayName. Fix
    spec.ldap or its Secrets, or force this change with the annotation moorage.internal/force-rollout=2-0a1b2c3d'
  after: 15.0
  keep: false
  change:
    cause: DirectoryRejects
    message: 'Keystone keeps the previous configuration because the new one does not work: ldap://x: the users have no readable attribute displayName. Fix
      spec.ldap or its Secrets, or force this change with the annotation moorage.internal/force-rollout=2-0a1b2c3d'
    fields:
    - spec.ldap
    - spec.extraOptions
    revision: 2-0a1b2c3d
