"""Determine a directory's TLS trust settings.

libldap builds one TLS context per process, at the first handshake, so one directory affects all others (ADR 0004).
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from moorage.keystone.types.backend import Ldap

from .options import TRUE_WORDS

SYSTEM_AUTHORITIES: Final = "/etc/ssl/certs"
"""The directory of public CA certificates in the Keystone image."""


def is_secured(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    return ldap.url.lower().startswith("ldaps") or extra.get("use_tls", "").lower() in TRUE_WORDS


def is_proven(extra: Mapping[str, str]) -> bool:
    return extra.get("tls_req_cert", "demand") == "demand"


def trusts_the_system(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    """Whether TLS relies on the system CAs. Keystone refuses every login unless their directory is set."""
    return is_secured(ldap, extra) and ldap.tls is None and _folder(extra) == SYSTEM_AUTHORITIES


def own_trust(ldap: Ldap, extra: Mapping[str, str]) -> str:
    """Explain how a first handshake with this directory would discard the CAs of the others, or return "".

    Directories with the same explanation produce the same TLS context.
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
