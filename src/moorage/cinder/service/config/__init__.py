"""Render Cinder's configuration files."""
