"""Audit any Keystone through its API: `collect` reads a snapshot, `checks` judges it, and `report` formats it."""
