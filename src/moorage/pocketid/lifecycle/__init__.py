"""Reconciliation steps shared by the resources that manage an object in Pocket-ID."""
