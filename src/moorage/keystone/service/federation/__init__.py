"""The Apache sidecar that handles OIDC and SAML logins."""
