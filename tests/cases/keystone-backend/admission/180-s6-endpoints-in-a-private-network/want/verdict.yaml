refusedBy: ''
errors: []
warnings:
- 'spec.oidc.endpoints: tokenEndpoint, jwksURI, userinfoEndpoint: 10.20.0.7 is a private address, and the sidecar calls it during logins without SSRF protection:
  make sure that this is the provider and not another internal service'
