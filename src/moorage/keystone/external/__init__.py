"""The ExternalKeystone kind: an existing Keystone, and the files that its owner installs for the attached backends."""
