"""The role assignments of a backend's groups."""
