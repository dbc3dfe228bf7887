refusedBy: ''
errors: []
warnings:
- 'spec.oidc.protocolID: ''ldap'' is a section of keystone.conf and not an authentication method: nobody can log in; use one of mapped, openid, saml2, x509'
