"""Which instance a resource belongs to, and what its namespace may own there."""
