"""Deprecated import path of `moorage.openstack.identity.client`."""

import warnings

from moorage.openstack.identity.client import (
    Conflict,
    Domain,
    Identity,
    IdentityError,
    Login,
    NotFound,
    Tokens,
    Unauthorized,
)

__all__ = ["Conflict", "Domain", "Identity", "IdentityError", "Login", "NotFound", "Tokens", "Unauthorized"]

warnings.warn(f"{__name__} has moved to moorage.openstack.identity.client", DeprecationWarning, stacklevel=2)
