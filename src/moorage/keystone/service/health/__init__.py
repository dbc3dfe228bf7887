"""Check whether a running Keystone works."""
