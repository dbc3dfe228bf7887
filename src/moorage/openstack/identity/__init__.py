"""Asynchronous client for the Keystone Identity API v3. Start with `client.Identity`."""
