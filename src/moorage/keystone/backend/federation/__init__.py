"""Identity providers, mappings, protocols and role assignments, shared by OIDC and SAML backends."""
