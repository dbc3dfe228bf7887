"""Benchmarks of identity backends, and of Keystone's commands."""
