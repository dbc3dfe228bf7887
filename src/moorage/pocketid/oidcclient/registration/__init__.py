"""Create, adopt, update and move the client in Pocket-ID."""
