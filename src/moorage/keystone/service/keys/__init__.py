"""Fernet and credential key repositories: their format, rotation, backup and retention."""
