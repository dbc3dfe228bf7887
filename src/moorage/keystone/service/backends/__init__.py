"""Deliver the approved settings of a Keystone's identity backends."""
