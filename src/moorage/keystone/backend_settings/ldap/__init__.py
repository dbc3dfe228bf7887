"""The `[ldap]` options of a domain."""
