"""Restrict the public OIDC redirect URI to logins, callbacks and logouts of attached providers.

Unrestricted, mod_auth_openidc would fetch client-supplied URLs (discovery, WebFinger, registration, request objects)
and expose session data. See `oidc_handle_redirect_uri_request` in version 2.4.12.
"""

from collections.abc import Iterable
from typing import Final
from urllib.parse import quote

from moorage.keystone.backend_settings.federation.sidecar import REDIRECT_PATH
from moorage.render import apache

_COMMANDS: Final = (
    "disc_user", "auth_request_params", "scopes", "login_hint", "jwks", "session", "refresh", "request_uri",
    "remove_at_cache", "revoke_session", "info", "dpop", "metrics", "status",
)  # fmt: skip
"""Denied query parameters. `logout` is allowed, and OIDCRedirectURLsAllowed limits its target."""
_ISSUER: Final = "iss"
_PLAIN: Final = frozenset("-_~")
"""Punctuation that is never percent-encoded."""
_LITERAL: Final = frozenset(":/?@!$'()*,;=")
"""Punctuation that only some clients percent-encode."""


def redirect_uri(issuers: Iterable[str], prefix: str = "") -> apache.Lines:
    """Render the Location section. Raises UnsafeText for a bad issuer."""
    known = (_query("=~", f"{_named(_ISSUER)}{_issuer_pattern(issuer)}(?:&|$)") for issuer in issuers)
    lines = (
        apache.directive("AuthType", "openid-connect"),
        # For other spellings of the path, the module would otherwise list all providers.
        apache.directive("OIDCUnAuthAction", "401"),
        "<RequireAll>",
        "    " + _query("!~", _named("|".join(_COMMANDS))),
        "    " + _query("!~", f"{_named(_ISSUER)}.*&{_ISSUER}="),
        "    <RequireAny>",
        *(f"        {line}" for line in (_query("!~", _named(_ISSUER)), *known)),
        "    </RequireAny>",
        "    " + apache.directive("Require", "valid-user"),
        "</RequireAll>",
    )
    return apache.section("Location", prefix + REDIRECT_PATH, lines)


def issuer_size(issuer: str) -> int:
    """Estimate the bytes that an issuer adds."""
    return 64 + len(_issuer_pattern(issuer))


def _query(operator: str, pattern: str) -> str:
    return apache.directive("Require", "expr", f"%{{QUERY_STRING}} {operator} m#{pattern}#")


def _named(name: str) -> str:
    """Match a query parameter as the module does, without decoding its name."""
    return f"(?:^|&)(?:{name})="


def _issuer_pattern(issuer: str) -> str:
    """Build a regex for every encoding of the issuer. It contains no backslash, `${` or double quote."""
    return "".join(_character(character) for character in issuer)


def _character(character: str) -> str:
    if character in _PLAIN or (character.isascii() and character.isalnum()):
        return character
    if character == ".":
        return "[.]"
    hidden = f"(?i:{quote(character, safe='')})"
    return f"(?:[{character}]|{hidden})" if character in _LITERAL else hidden
