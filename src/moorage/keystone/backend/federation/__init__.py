"""Reconcile an OIDC or SAML backend, and check its mapping rules."""
