"""Tests of the backend's own controller."""
