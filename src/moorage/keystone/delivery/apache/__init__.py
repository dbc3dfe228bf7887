"""Render the configuration of Apache, which performs the OIDC and SAML logins."""
