refusedBy: ''
errors: []
warnings:
- 'spec.oidc.protocolID: ''password'' is a local authentication method that accepts no claims: nobody can log in; use one of mapped, openid, saml2, x509'
