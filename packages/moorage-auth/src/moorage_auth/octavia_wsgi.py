"""Octavia's API with the filter. Serve this module in place of Octavia's own, because Octavia has no paste file."""

from octavia.api import app  # type: ignore[import-not-found]
from octavia.common import keystone  # type: ignore[import-not-found]

from moorage_auth.middleware.filter import DelegationAuthProtocol


class SkippingAuthProtocol(keystone.SkippingAuthProtocol, DelegationAuthProtocol):  # type: ignore[misc]
    """Octavia's class comes first, so that version discovery and the health check still need no token."""


keystone.SkippingAuthProtocol = SkippingAuthProtocol
application = app.setup_app()
