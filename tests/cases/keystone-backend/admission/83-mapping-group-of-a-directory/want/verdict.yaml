refusedBy: ''
errors: []
warnings:
- 'spec.mappings[0].local[0]: a group of LDAP backend immutable-backend; ephemeral users cannot join LDAP groups: set user.type to local'
