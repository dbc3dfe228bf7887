"""The settings and Keystone objects that OIDC and SAML have in common."""
