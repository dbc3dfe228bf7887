"""Moorage: a Kubernetes operator and token service for OpenStack and Pocket-ID."""

__version__ = "0.9.0"
