"""Rolling upgrades: expand the schema, replace the pods, then contract the schema."""
