"""Grants to clusters and CI jobs, which log in with a token of their own platform."""
