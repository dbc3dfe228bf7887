"""SAML backends."""
