refusedBy: rules
errors:
- 'spec: Invalid value: groups are only supported on federation backends (type OIDC or SAML)'
warnings: []
