"""Render and check Keystone's configuration files."""
