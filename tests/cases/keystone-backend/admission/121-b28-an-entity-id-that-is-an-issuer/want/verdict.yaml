refusedBy: webhook
errors:
- 'spec.saml.idpEntityID: Duplicate value: "https://idp.example.org/realms/corp": is the remote id of backend corp-oidc already (scheme and trailing slash
  are ignored)'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
