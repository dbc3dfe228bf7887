"""The `[ldap]` options that a backend gets without stating them."""

from collections.abc import Mapping
from typing import Final

from moorage.keystone.types.backend import DisabledAccounts, Ldap

from .disabled_accounts import default_options, uses_enabled_defaults
from .trust import implies_start_tls

TIMEOUT_OPTIONS: Final = {"use_pool": "true", "pool_connection_timeout": "10"}
"""Without these, a silent directory blocks one of Keystone's workers for each request."""
UNPOOLED_OPTIONS: Final = {"connection_timeout": "10"}
PAGING_OPTIONS: Final = {"pool_connection_lifetime": "60"}
"""A paged search never reconnects, so after the directory restarts, logins fail until the pooled connections expire."""


def completed_options(ldap: Ldap, extra: Mapping[str, str] | None, detected: DisabledAccounts | None) -> dict[str, str]:
    """Add the defaults for TLS and for disabled accounts to `spec.extraOptions`. They may extend the user filter."""
    options = dict(extra or {})
    if implies_start_tls(ldap, options):
        options["use_tls"] = "true"
    if uses_enabled_defaults(options):
        options |= default_options(ldap.users, detected)
    return options


def connection_defaults(page_size: str, *, is_pooled: bool = True) -> dict[str, str]:
    if not is_pooled:
        return dict(UNPOOLED_OPTIONS)
    return TIMEOUT_OPTIONS | (PAGING_OPTIONS if page_size.strip(" 0") else {})
