refusedBy: webhook
errors:
- 'spec.oidc.issuer: Duplicate value: "https://idp.example.org/realms/sso-base/": is the remote id of backend oidc-base-backend already (scheme and trailing
  slash are ignored)'
warnings: []
