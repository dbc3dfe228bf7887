"""Shared value types and pure functions. This package does no I/O and imports no other part of Moorage."""
