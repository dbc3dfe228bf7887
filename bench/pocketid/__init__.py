"""Benchmarks of OIDC clients."""
