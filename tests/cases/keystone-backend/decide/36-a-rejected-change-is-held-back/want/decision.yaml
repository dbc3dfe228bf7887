Holding:
  reason: ChangeHeldBack
  message: 'ldap://x: the users have no readable attribute displayName. Keystone keeps the previous configuration'
  after: 15.0
  keep: false
  change:
    cause: DirectoryRejects
    message: 'ldap://x: the users have no readable attribute displayName. Keystone keeps the previous configuration'
    fields:
    - spec.ldap
    - spec.extraOptions
    revision: 2-0a1b2c3d
