"""Take over an existing database."""
