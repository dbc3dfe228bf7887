refusedBy: webhook
errors:
- 'spec.saml.forwardAttributes[1]: Duplicate value: "Mail": is the same request header as another attribute: letter case is ignored'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
