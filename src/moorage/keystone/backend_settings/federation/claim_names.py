"""Translate the names of claims and attributes to the keys under which they reach Keystone."""

import re
from typing import Final

OIDC: Final = "HTTP_OIDC_"
MELLON: Final = "HTTP_MELLON_"
SINGLE_VALUED: Final = (
    "iss",
    "sub",
    "email",
    "email_verified",
    "preferred_username",
    "name",
    "given_name",
    "family_name",
)
"""The standard claims that never have several values."""
_ENVIRON: Final = re.compile(r"HTTP_[A-Z0-9_]+|REMOTE_USER")
_HEADER: Final = re.compile(r"(?i)(OIDC|MELLON)[-_]")
_SEPARATOR: Final = re.compile(r'[-()<>@,;:\\"/\[\]?={}\x00-\x20\x7f]')
"""mod_auth_openidc turns these into dashes, and uWSGI turns dashes into underscores. Dots stay."""
_MODULE_PREFIX: Final = re.compile(r"(?i)\A(HTTP_)?(OIDC[-_](CLAIM[-_])?|MELLON[-_])")
_REQUEST_KEY: Final = re.compile(r"(REMOTE|REQUEST|QUERY|PATH|SCRIPT|SERVER|CONTENT|AUTH)_[A-Z_]+|(?i:u?wsgi[._].*)")


def is_key(name: str) -> bool:
    """Whether a mapping rule can refer to this environ key."""
    return bool(_ENVIRON.fullmatch(name))


def is_spelled_for_proxy(name: str) -> bool:
    """Whether a name is an environ key or a header, rather than the provider's name of a claim."""
    return is_key(name) or bool(_HEADER.match(name))


def environ_key(name: str, prefix: str) -> str:
    """Return a claim's environ key. A name that is already a key is unchanged."""
    if is_key(name):
        return name
    plain = "".join(char.upper() if char.isascii() else char for char in _SEPARATOR.sub("_", name))
    return f"HTTP_{plain}" if _HEADER.match(name) else prefix + plain


def variable_name(claim: str) -> str:
    """Return a claim's name as mod_auth_openidc spells it in an environment variable, after the prefix."""
    return _SEPARATOR.sub("-", claim)


def bare_name(written: str) -> str:
    """Remove the prefix that Apache's OIDC or SAML module adds to a claim's name."""
    return _MODULE_PREFIX.sub("", written)


def suggested_key(written: str, prefix: str) -> str:
    """Return the key for a remote type from another deployment's mapping, such as OIDC-email, or ""."""
    if written == "REMOTE_USER":
        return prefix + ("SUB" if prefix == OIDC else "NAME_ID")
    if is_key(written) or _REQUEST_KEY.fullmatch(written):
        return ""
    key = environ_key(bare_name(written), prefix)
    return key if is_key(key) and key != prefix else ""
