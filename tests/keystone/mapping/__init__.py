"""Tests of the mapping engine and mapping validation."""
