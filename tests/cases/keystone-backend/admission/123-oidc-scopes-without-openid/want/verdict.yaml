refusedBy: webhook
errors:
- 'spec.oidc.scopes: Required value: without the scope openid the provider gives no ID token, so nobody can log in: add `- openid`'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
