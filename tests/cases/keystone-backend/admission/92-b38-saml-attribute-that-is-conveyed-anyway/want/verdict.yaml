refusedBy: webhook
errors:
- 'spec.saml.forwardAttributes[1]: Duplicate value: "name_id": is already forwarded, as the identity provider''s id or the NameID'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
