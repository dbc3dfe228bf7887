"""Find a resource's Keystone, and log in to it."""
