refusedBy: webhook
errors:
- 'spec.saml.idpMetadata.inline: Invalid value: "<document>": must contain one SAML 2.0 IDPSSODescriptor, but has none'
warnings:
- 'spec.mappings: is empty: nobody can log in, and the identity provider stays disabled until there is a rule'
