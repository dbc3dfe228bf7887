"""Controllers that run inside the API server."""
