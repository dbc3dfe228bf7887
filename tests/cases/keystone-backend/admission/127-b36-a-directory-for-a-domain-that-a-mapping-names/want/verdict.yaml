refusedBy: ''
errors: []
warnings:
- 'spec.domain.name: backend corp-oidc maps ephemeral users onto groups of this domain; ephemeral users cannot join LDAP groups: set user.type to local'
