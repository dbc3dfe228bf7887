refusedBy: webhook
errors:
- 'spec.oidc.issuer: Invalid value: "https://idp.example.org/realms/my corp": must not contain a space or a control character: remove or percent-encode
  it'
warnings: []
