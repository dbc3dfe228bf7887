"""Validate, compare and simulate a backend's mapping rules."""
