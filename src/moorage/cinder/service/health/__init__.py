"""Check whether the running Cinder works."""
