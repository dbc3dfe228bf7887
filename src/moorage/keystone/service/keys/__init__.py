"""Fernet and credential key repositories and their rotation."""
