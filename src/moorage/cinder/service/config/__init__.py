"""Render and check Cinder's configuration files."""
