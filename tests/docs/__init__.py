"""Check that the documented commands work and that everything user-facing is documented."""
