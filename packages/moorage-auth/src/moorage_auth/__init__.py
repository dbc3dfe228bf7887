"""Obtain and accept the tokens of the Moorage delegation service."""
