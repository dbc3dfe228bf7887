"""End-to-end tests of OIDC and SAML logins, forged requests and recovery."""
