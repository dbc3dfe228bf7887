"""The filter's options: `[delegation_auth]` in the service's configuration, or `delegation_*` in its paste file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from keystonemiddleware.exceptions import ConfigurationError
from oslo_config import cfg

GROUP = "delegation_auth"
PASTE_PREFIX = "delegation_"
DEFAULT_TIMEOUT = 5
OPTIONS: list[cfg.Opt] = [
    cfg.URIOpt(
        "public_endpoint", schemes=["https", "http"], help="The delegation service's public_endpoint. Required."
    ),
    cfg.URIOpt("endpoint", schemes=["https", "http"], help="URL to connect to, if not public_endpoint."),
    cfg.ListOpt(
        "service_types", default=[], help="Catalog types of this service. Defaults to auth_token's service_type."
    ),
    cfg.ListOpt("domain_ids", default=[], help="Accept tokens of these domains only. Empty means all."),
    cfg.BoolOpt("require_project_domain_match", default=False, help="Reject projects outside the user's domain."),
    cfg.IntOpt("clock_skew", default=60, min=0, max=60, help="Seconds by which the issuer's clock may be ahead."),
    cfg.StrOpt("cafile", help="CAs of the delegation service. Defaults to the public CAs and auth_token's cafile."),
    cfg.StrOpt("certfile", help="This service's X.509-SVID, if endpoint is the internal listener."),
    cfg.StrOpt("keyfile", help="Private key for certfile."),
    cfg.IntOpt(
        "timeout",
        min=1,
        help=f"Seconds allowed per request. Defaults to auth_token's http_connect_timeout, or {DEFAULT_TIMEOUT}.",
    ),
]
_ALWAYS_ON = ("resolve_grants", "resolve_tokens", "resolver_cache_time")
"""Lines that a paste file may still have. Refusing them like a misspelled option would stop the API."""


def list_opts() -> list[tuple[str, list[cfg.Opt]]]:
    return [(GROUP, OPTIONS)]


def read_options(conf: cfg.ConfigOpts, paste: Mapping[str, Any]) -> dict[str, Any]:
    """Merge and check both sources. As in `auth_token`, the paste file takes priority."""
    conf.register_opts(OPTIONS, GROUP)
    overrides = {name.removeprefix(PASTE_PREFIX): paste[name] for name in paste if name.startswith(PASTE_PREFIX)}
    values: dict[str, Any] = {}
    for option in OPTIONS:
        name = option.dest
        try:
            values[name] = option.type(overrides.pop(name)) if name in overrides else conf[GROUP][name]
        except ValueError as error:
            raise ConfigurationError(f"[{GROUP}] {name}: {error}") from None
    if unknown := overrides.keys() - _ALWAYS_ON:
        raise ConfigurationError(f"{PASTE_PREFIX}{min(unknown)}: unknown option; choose from {', '.join(values)}")
    if not values["public_endpoint"]:
        raise ConfigurationError(f"[{GROUP}] public_endpoint: required; copy it from the delegation service's [oauth2]")
    if bool(values["certfile"]) != bool(values["keyfile"]):
        raise ConfigurationError(f"[{GROUP}] certfile: set both certfile and keyfile, or neither")
    return values
