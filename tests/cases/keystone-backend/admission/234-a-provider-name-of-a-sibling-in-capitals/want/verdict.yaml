refusedBy: webhook
errors:
- 'spec.oidc.identityProviderName: Duplicate value: "ACME": identity provider name collides with backend other (letter case is ignored)'
warnings: []
