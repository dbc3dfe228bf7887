"""Connect a backend to its ExternalKeystone."""
