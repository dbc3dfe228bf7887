"""Check, render and probe LDAP settings."""
