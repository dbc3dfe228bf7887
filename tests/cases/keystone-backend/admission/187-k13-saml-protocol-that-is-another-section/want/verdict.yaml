refusedBy: ''
errors: []
warnings:
- 'spec.saml.protocolID: ''cors'' is a section of keystone.conf and not an authentication method: nobody can log in; use one of mapped, openid, saml2, x509'
