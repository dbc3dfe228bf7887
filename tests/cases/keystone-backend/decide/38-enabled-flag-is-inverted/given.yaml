directory:
  status: 'False'
  reason: EnabledFlagInverted
  message: 'ldap://x: set user_enabled_invert'
