"""Determine a directory's TLS trust settings.

libldap builds one TLS context per process, at the first handshake, so one directory affects all others.
"""

from collections.abc import Mapping
from typing import Final

from moorage.keystone.types.backend import Ldap

from .options import TRUE_WORDS

SYSTEM_CA_DIR: Final = "/etc/ssl/certs"
"""The directory of public CA certificates in the Keystone image."""
USE_TLS: Final = "spec.extraOptions[use_tls]"
PLAIN_TEXT_LINE: Final = 'To send passwords in plain text, write use_tls: "false" in spec.extraOptions'


def implies_start_tls(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    """Whether STARTTLS is on only because a CA is named. Keystone refuses STARTTLS with an ldaps:// address."""
    return ldap.tls is not None and "use_tls" not in extra and "ldaps://" not in ldap.url.lower()


def uses_start_tls(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    return implies_start_tls(ldap, extra) or extra.get("use_tls", "").lower() in TRUE_WORDS


def uses_tls(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    return ldap.url.lower().startswith("ldaps") or uses_start_tls(ldap, extra)


def verifies_certificate(extra: Mapping[str, str]) -> bool:
    return extra.get("tls_req_cert", "demand") == "demand"


def uses_system_cas(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    """Whether TLS relies on the system CAs. Keystone refuses every login unless their directory is set."""
    return uses_tls(ldap, extra) and ldap.tls is None and _folder(extra) == SYSTEM_CA_DIR


def trust_conflict(ldap: Ldap, extra: Mapping[str, str]) -> str:
    """Explain how a first handshake with this directory would discard the CAs of the others, or return "".

    Directories with the same explanation produce the same TLS context.
    """
    if _may_begin_plain(ldap, extra) and "ldaps://" in ldap.url.lower():
        return "spec.ldap.url: Keystone loads no CA for ldaps:// where ldap:// may come first (use one scheme)"
    if uses_tls(ldap, extra) and verifies_certificate(extra) and ldap.tls is None and _folder(extra) != SYSTEM_CA_DIR:
        return (
            f"spec.extraOptions[tls_cacertdir]: {extra['tls_cacertdir']!r} replaces all other CAs (use spec.ldap.tls)"
        )
    return ""


def _may_begin_plain(ldap: Ldap, extra: Mapping[str, str]) -> bool:
    shuffled = extra.get("randomize_urls", "").lower() in TRUE_WORDS
    return not uses_tls(ldap, extra) or (shuffled and "ldap://" in ldap.url.lower())


def _folder(extra: Mapping[str, str]) -> str:
    return (extra.get("tls_cacertdir") or SYSTEM_CA_DIR).rstrip("/")
