"""Render proxy.conf, which contains secrets and must never be logged.

Federation paths that no backend protects are denied, and claim headers from clients are stripped.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from moorage.keystone.backend_settings.federation.sidecar import (
    FOLDER,
    HEALTH_CHECK_PROVIDER,
    REDIRECT_PATH,
    PublicUrl,
    SidecarPart,
    auth_path,
    global_websso_path,
    spellings,
    websso_path,
)
from moorage.keystone.backend_settings.oidc.variant import pass_claims_as
from moorage.render import apache

from . import claim_values, claims_page, token_age
from .httpd import OWN_ADDRESS
from .options import trusted_dashboard
from .redirect import redirect_uri

SOCKET: Final = "/run/keystone/keystone.sock"
"""uWSGI's socket, in a directory that both containers mount."""
CA_BUNDLE_PATH: Final = f"{FOLDER}/metadata/ca-bundle.pem"
"""The CA bundles of all providers. The image's system CAs remain trusted too."""
HEALTH_CHECK_PATH: Final = f"/v3/OS-FEDERATION/identity_providers/{HEALTH_CHECK_PROVIDER}/protocols/mapped/auth"
"""The path of a nonexistent provider. Keystone's 404 proves database access without needing a token."""
_UPSTREAM: Final = "http://localhost/"
_EXCHANGES: Final = "^/+v3/+auth/+OS-FEDERATION/+saml2(/+ecp)?/*$"
"""The paths at which Keystone issues its own SAML assertions."""
_FEDERATED: Final = (
    "(?i)^/+v3/+(auth/+)?OS-FEDERATION/+(identity_providers/+[^/]+/+protocols/+[^/]+/+(auth|websso)|websso/+[^/]+)/*$"
)
_SESSIONS: Final = {"client-cookie-persistent": "client-cookie:persistent"}
"""Session types that mod_auth_openidc spells differently."""
_ALWAYS: Final = frozenset(
    f"{module}-{claim}"
    for module, claims in {
        "OIDC": "ISS SUB AUD AZP EMAIL EMAIL-VERIFIED NAME GIVEN-NAME FAMILY-NAME PREFERRED-USERNAME GROUPS ROLES"
        " ACCESS-TOKEN ACCESS-TOKEN-EXPIRES ID-TOKEN REFRESH-TOKEN",
        "MELLON": "IDP NAME-ID GROUPS USERNAME EMAIL SESSION",
    }.items()
    for claim in claims.split()
)
"""Claim headers that are stripped regardless of the attached backends."""
_ORIGIN: Final = (
    "X-FORWARDED-PROTO",
    "X-FORWARDED-HOST",
    "X-FORWARDED-PORT",
    "X-FORWARDED-PREFIX",
    "X-FORWARDED-SERVER",
)
_FOR: Final = "X-FORWARDED-FOR"
_PROVIDER_TIMEOUT: Final = "10"
"""Seconds to wait for a provider. The module's default of 60 could tie up every worker."""


@dataclass(frozen=True, slots=True)
class ProxyInputs:
    """The inputs of proxy.conf.

    Args:
        parts: the served backends, sorted by name.
        stripped: the claim headers of all attached backends, served or not.
        base: the public URL, or None if it is unusable and nothing is served.
        passphrase: encrypts session cookies. Required for OIDC.
    """

    parts: tuple[SidecarPart, ...]
    stripped: frozenset[str]
    base: PublicUrl | None
    dashboards: tuple[str, ...] = ()
    passphrase: str = field(default="", repr=False)

    @property
    def oidc(self) -> tuple[SidecarPart, ...]:
        return tuple(part for part in self.parts if part.type == "OIDC")


def proxy_conf(given: ProxyInputs) -> str:
    """Render sections from general to specific, because the last match wins. Raises UnsafeText for a bad value."""
    prefix = given.base.prefix if given.base else ""
    return apache.text(
        (
            apache.PREAMBLE,
            tuple(_module(given)),
            tuple(_strip(given.stripped | _ALWAYS)),
            tuple(_origin(given.base)),
            _proxy_pass(prefix),
            _below(prefix, _FEDERATED, apache.directive("Require", "all", "denied")),
            apache.section("Location", HEALTH_CHECK_PATH, (apache.directive("Require", "all", "granted"),)),
            # Keystone 30 fails an assertion and drops the connection on a GET, which would appear as a 502.
            _below(prefix, _EXCHANGES, apache.directive("AllowMethods", "POST", "OPTIONS")),
            *((part.fragment,) for part in given.parts),
            claim_values.directives(given.parts, prefix, f"{FOLDER}/conf.d"),
            token_age.directives(given.parts, prefix, f"{FOLDER}/conf.d"),
            claims_page.directives(given.parts, prefix, f"{FOLDER}/conf.d"),
            redirect_uri((part.remote_id for part in given.oidc), prefix) if given.oidc else (),
            *((part.alone,) for part in _with_unique_protocol(given.parts)),
            *(_restore_prefix(prefix, path) for path in (_login_paths(given) if prefix else ())),
        )
    )


def _below(prefix: str, pattern: str, line: str) -> apache.Lines:
    """Apply a directive to the paths that match an anchored pattern, with or without the prefix."""
    segments = "".join(f"/+{segment.replace('.', '[.]')}" for segment in prefix.split("/")[1:])
    return apache.section("LocationMatch", pattern.replace("^", f"^({segments})?", 1) if prefix else pattern, (line,))


def _login_paths(given: ProxyInputs) -> Iterator[str]:
    for part in given.parts:
        yield auth_path(part.provider, part.protocol)
        yield websso_path(part.provider, part.protocol)
    yield from (global_websso_path(part.protocol) for part in _with_unique_protocol(given.parts))
    if given.oidc:
        yield REDIRECT_PATH


def _restore_prefix(prefix: str, path: str) -> apache.Lines:
    """Send a login whose prefix the ingress stripped through this Apache again, with the prefix.

    Both modules build URLs and check cookies from the request line, which a rewrite does not change.
    """
    again = f"ProxyPass http://{OWN_ADDRESS}{prefix}{path} disablereuse=on"
    return apache.section("Location", path, (apache.directive("Require", "all", "granted"), again))


def _module(given: ProxyInputs) -> Iterator[str]:
    """Yield the server-wide mod_auth_openidc directives."""
    if not given.oidc or given.base is None:
        return
    yield apache.exact("OIDCCryptoPassphrase", given.passphrase)
    yield apache.directive("OIDCMetadataDir", f"{FOLDER}/metadata")
    yield apache.directive("OIDCRedirectURI", given.base.prefix + REDIRECT_PATH)
    yield from oidc_settings(given.oidc[0].shared, given.base, given.dashboards)
    yield from claim_values.delimiter_directives(given.passphrase)
    yield from pass_claims_as("both")
    if given.base.scheme == "https":
        yield apache.directive("OIDCXForwardedHeaders", "X-Forwarded-Host", "X-Forwarded-Proto")
    if any(part.authorities for part in given.oidc):
        yield apache.directive("OIDCCABundlePath", CA_BUNDLE_PATH)


def oidc_settings(shared: Mapping[str, str], base: PublicUrl, dashboards: Iterable[str] = ()) -> Iterator[str]:
    """Yield the settings of mod_auth_openidc that are the same in the sidecar and in a cloud's own Apache."""
    yield apache.directive("OIDCClaimPrefix", "OIDC-")
    yield apache.directive("OIDCSessionType", _SESSIONS.get(shared["sessionType"], shared["sessionType"]))
    yield apache.directive("OIDCStateInputHeaders", shared["stateInputHeaders"])
    yield apache.directive("OIDCStateMaxNumberOfCookies", "7", "true")
    yield apache.directive("OIDCCookieSameSite", "On")
    yield apache.directive("OIDCCacheEncrypt", "On")
    yield apache.directive("OIDCOAuthTokenIntrospectionInterval", "-1")
    # An unresponsive provider occupies workers that all Keystone requests share.
    yield apache.directive("OIDCHTTPTimeoutLong", _PROVIDER_TIMEOUT)
    yield apache.directive("OIDCHTTPTimeoutShort", _PROVIDER_TIMEOUT)
    yield apache.directive("OIDCRedirectURLsAllowed", *_allowed(base, dashboards))
    if base.prefix:  # other applications on this host must not receive the session
        yield apache.directive("OIDCCookiePath", f"{base.prefix}/")


def _allowed(base: PublicUrl, dashboards: Iterable[str]) -> tuple[str, ...]:
    """Allow redirects to Keystone's own host and to the exact dashboard URLs."""
    own = f"^{re.escape(base.url)}/"
    return (own, *(f"^{re.escape(trusted_dashboard(url))}$" for url in dashboards))


def _strip(headers: frozenset[str]) -> Iterator[str]:
    """Strip every spelling that a WSGI server treats as equal, and PAOS, which would start an ECP login."""
    for header in sorted(headers | {"PAOS"}):
        for name in spellings(header):
            yield apache.directive("RequestHeader", "unset", name, "early")


def _origin(base: PublicUrl | None) -> Iterator[str]:
    """Replace the client's forwarding headers with values from the public URL and the connection."""
    yield apache.directive("RequestHeader", "unset", "FORWARDED", "early")
    # mod_proxy removes the headers listed in Connection, which would let a client drop claims and forwarding headers.
    yield apache.directive("RequestHeader", "unset", "CONNECTION", "early")
    yield apache.directive("RequestHeader", "unset", "CONNECTION")

    for header in _ORIGIN:
        for name in spellings(header):
            yield apache.directive("RequestHeader", "unset", name, "early")
    for name in spellings(_FOR):
        if name != _FOR:
            yield apache.directive("RequestHeader", "unset", name, "early")

    # Replace this one late, because mod_auth_openidc may be configured to read the gateway's value.
    yield apache.directive("RequestHeader", "set", "X-Forwarded-For", "expr=%{REMOTE_ADDR}")
    if base is not None:
        yield apache.directive("RequestHeader", "set", "X-Forwarded-Proto", base.scheme, "early")
    if base is not None and base.scheme == "https":
        yield apache.directive("RequestHeader", "set", "X-Forwarded-Host", base.authority, "early")
    if base is not None and base.prefix:  # Keystone builds its links from it
        yield apache.directive("RequestHeader", "set", "X-Forwarded-Prefix", base.prefix)


def _proxy_pass(prefix: str) -> apache.Lines:
    """Proxy everything to Keystone's socket, without the prefix and without Apache's own forwarding headers."""
    target = f"unix:{SOCKET}|{_UPSTREAM}"
    return (
        apache.directive("ProxyPreserveHost", "On"),
        apache.directive("ProxyAddHeaders", "Off"),
        # Keystone reads no cookie, but logs them at DEBUG. A login that is passed to another Apache needs them.
        apache.directive("RequestHeader", "unset", "Cookie", f"expr=%{{REQUEST_FILENAME}} =~ m#^proxy:{_UPSTREAM}#"),
        *([apache.directive("ProxyPass", prefix, target.rstrip("/"), "disablereuse=on")] if prefix else []),
        apache.directive("ProxyPass", "/", target, "disablereuse=on"),
        apache.directive("ProxyPassReverse", "/", _UPSTREAM),
    )


def _with_unique_protocol(parts: tuple[SidecarPart, ...]) -> tuple[SidecarPart, ...]:
    """Return the backends whose protocol name alone identifies the provider."""
    used = Counter(part.protocol for part in parts)
    return tuple(part for part in parts if used[part.protocol] == 1)
