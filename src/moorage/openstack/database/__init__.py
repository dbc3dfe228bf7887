"""Connect a service to its database."""
