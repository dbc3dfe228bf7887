"""The Keystone kind: an OpenStack Identity service."""
