"""The credentials, broker URL and queue type with which Cinder connects."""
