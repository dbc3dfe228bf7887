"""Tests of the access review."""
