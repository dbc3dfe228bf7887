"""Encoders for configuration file formats, and content-hashed Secrets and ConfigMaps."""
