refusedBy: webhook
errors:
- 'spec.oidc.protocolID: Invalid value: "ldap": is a section of keystone.conf and not an authentication method: nobody could log in; write `protocolID:
  openid`'
warnings: []
