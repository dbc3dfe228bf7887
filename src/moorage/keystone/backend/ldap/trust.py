"""How a directory proves itself, and what that does to others: libldap makes one TLS context for a process, at its first handshake.

Enters: a declared directory and its extraOptions. Leaves: what Keystone will tell libldap of it. Pure. Source: ADR 0004; Keystone 30's LDAP driver.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from moorage.keystone.types.backend import Ldap

from .options import TRUE_WORDS

SYSTEM_AUTHORITIES: Final = "/etc/ssl/certs"
"""The public authorities of the Keystone image, a file each."""


def is_secured(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    """Whether Keystone speaks TLS to the directory."""
    return ldap.url.lower().startswith("ldaps") or extra.get("use_tls", "").lower() in TRUE_WORDS


def is_proven(extra: Mapping[str, str]) -> bool:
    """Whether a directory that speaks TLS must prove itself by its certificate."""
    return extra.get("tls_req_cert", "demand") == "demand"


def trusts_the_system(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    """TLS with no authority declared: Keystone refuses every login then, unless a folder of authorities is named."""
    return is_secured(ldap, extra) and ldap.tls is None and _folder(extra) == SYSTEM_AUTHORITIES


def own_trust(ldap: Ldap, extra: Mapping[str, str]) -> str:
    """Why a first handshake with this directory leaves the process without the authorities of others, with the fix; "" when it does not.

    Directories of which the same is said make the same context.
    """
    if _may_begin_plain(ldap, extra) and "ldaps://" in ldap.url.lower():
        return "spec.ldap.url: Keystone names no authority for ldaps:// where ldap:// may come first (use one scheme)"
    if is_secured(ldap, extra) and is_proven(extra) and ldap.tls is None and _folder(extra) != SYSTEM_AUTHORITIES:
        return f"spec.extraOptions[tls_cacertdir]: {extra['tls_cacertdir']!r} takes the place of all other authorities (use spec.ldap.tls)"
    return ""


def _may_begin_plain(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    shuffled = extra.get("randomize_urls", "").lower() in TRUE_WORDS
    return not is_secured(ldap, extra) or (shuffled and "ldap://" in ldap.url.lower())


def _folder(extra: Mapping[str, str]) -> str:
    return (extra.get("tls_cacertdir") or SYSTEM_AUTHORITIES).rstrip("/")
