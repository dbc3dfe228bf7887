refusedBy: webhook
errors:
- 'spec.oidc.endpoints.jwksURI: Invalid value: "https://idp.example.org/jwks uri": must not contain a space or a control character: remove or percent-encode
  it'
warnings: []
