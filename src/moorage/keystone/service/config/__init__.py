"""Render Keystone's configuration files, and compare them with those in effect."""
