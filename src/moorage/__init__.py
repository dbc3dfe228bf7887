"""Moorage: a Kubernetes operator and token service for OpenStack and Pocket-ID."""

from . import compat

__version__ = "0.8.0"

compat.install()
