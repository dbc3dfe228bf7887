case: K20
held: 2-0a1b2c3d
mount:
  current: false
directory:
  status: 'False'
  reason: NameAttributeMissing
  message: 'ldap://x: the users have no readable attribute displayName'
