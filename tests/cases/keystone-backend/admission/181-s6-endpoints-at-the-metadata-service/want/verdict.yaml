refusedBy: ''
errors: []
warnings:
- 'spec.oidc.endpoints: jwksURI: 169.254.169.254 is a special address (link-local), and the sidecar calls it during logins without SSRF protection: in a
  cloud this may reach the metadata service and expose the machine''s credentials'
- 'spec.oidc.endpoints: userinfoEndpoint: 127.1 is a loopback address, and the sidecar calls it during logins without SSRF protection: for the sidecar that
  is its own pod'
