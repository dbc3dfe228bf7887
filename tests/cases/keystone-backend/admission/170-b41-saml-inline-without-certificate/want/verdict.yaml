refusedBy: webhook
errors:
- 'spec.saml.idpMetadata.inline: Invalid value: "<document>": contains no readable signing certificate'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
