"""An LDAP backend's configuration in an ExternalKeystone."""
