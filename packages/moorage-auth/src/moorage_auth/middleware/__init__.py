"""A replacement for keystonemiddleware's `auth_token` that also validates delegated tokens."""

from .filter import DelegationAuthProtocol, filter_factory

__all__ = ["DelegationAuthProtocol", "filter_factory"]
