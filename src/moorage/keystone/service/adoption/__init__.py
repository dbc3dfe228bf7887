"""Take over an existing database, or another operator's children."""
