refusedBy: webhook
errors:
- 'spec.oidc.identityProviderName: Invalid value: "moorage-health-check": is reserved for the sidecar''s health check; choose another name'
warnings: []
