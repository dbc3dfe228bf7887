"""Models of the Keystone and KeystoneIdentityBackend resources."""
