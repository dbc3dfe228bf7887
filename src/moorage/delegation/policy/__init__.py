"""Configurable authorization rules. Security invariants are enforced in code, not here."""
