"""Choose between exchanging a caller's token and passing it on."""

from __future__ import annotations

import logging
from typing import Any

from keystoneauth1.exceptions import HttpError
from keystoneauth1.plugin import BaseAuthPlugin
from keystoneauth1.session import Session

from moorage_auth.unverified import peek

from .on_behalf_of import OnBehalfOf

LOG = logging.getLogger(__name__)
DEFAULT_TIMEOUT = 5
"""Short, because an outage delays users who hold no grant by this many seconds."""


def exchange_or_forward(
    auth_url: str,
    *,
    token: str | None,
    domain_id: str | None,
    forward: BaseAuthPlugin,
    session: Session | None = None,
    **options: Any,
) -> BaseAuthPlugin:
    """Exchange `token` now and return its `OnBehalfOf` plugin, or return `forward` after a refusal or in an outage.

    Args:
        forward: the plugin that sends the caller's token unchanged, such as `context.get_auth_plugin()`.
        session: supplies the timeout and CA certificates for the first exchange.
        options: further arguments of `OnBehalfOf`. `audience` and `scope` cannot narrow a forwarded token.
    """
    if not token or not domain_id or (token_type := _exchangeable_type(token)) is None:
        return forward

    options.setdefault("token_type", token_type)
    plugin = OnBehalfOf(auth_url, token=token, domain_id=domain_id, **options)
    try:
        plugin.get_access(session or Session(timeout=DEFAULT_TIMEOUT))
    except HttpError as error:
        # Tokens of trusts are refused routinely. Any other failure needs the operator's attention.
        level = logging.INFO if error.details == "invalid_grant" else logging.WARNING
        LOG.log(level, "Forwarding the caller's token, because it was not exchanged: %s", error)
        return forward

    return plugin


def _exchangeable_type(token: str) -> str | None:
    """Return None for a grant's token, which is never exchanged. Keystone's own tokens can be JWTs too."""
    _, claims = peek(token) or ({}, {})
    delegation = claims.get("delegation_context")
    if not isinstance(delegation, dict):
        return "keystone"

    return "access_token" if delegation.get("auth_method") == "on_behalf_of" else None
