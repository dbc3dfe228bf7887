"""Tests of validating, rendering and comparing a backend's settings."""
