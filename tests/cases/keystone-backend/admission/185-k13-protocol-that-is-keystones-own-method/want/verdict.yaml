refusedBy: webhook
errors:
- 'spec.oidc.protocolID: Invalid value: "password": is a local authentication method that accepts no claims: nobody could log in; write `protocolID: openid`'
warnings: []
