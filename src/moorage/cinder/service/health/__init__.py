"""Probe the running Cinder."""
