"""The SQLite store and the in-memory watch cache."""
