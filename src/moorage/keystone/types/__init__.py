"""Models of the Keystone, ExternalKeystone, KeystoneIdentityBackend and KeystoneProject resources."""
