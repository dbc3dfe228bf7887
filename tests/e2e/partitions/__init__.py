"""Seeded histories of two operator replicas, with edits of access and real dropped packets."""
