"""Validate, render and compare a backend's settings. Nothing here does I/O."""
