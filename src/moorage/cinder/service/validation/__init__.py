"""The rules and warnings of admission."""
