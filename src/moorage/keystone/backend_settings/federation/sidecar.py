"""The paths, header names and file names that a federated backend contributes to the sidecar or the cloud's Apache."""

import hashlib
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import product
from typing import TYPE_CHECKING, Final, Literal, NamedTuple
from urllib.parse import quote, urlsplit

from moorage.keystone.backend_settings.causes import MAPPING_REJECTED, TEST_INCONCLUSIVE, stored_hold
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec
from moorage.keystone.types.federation import Oidc, Saml
from moorage.render import apache

if TYPE_CHECKING:
    from moorage.keystone.key_pair import Pair  # importing cryptography would slow down `lint`

FOLDER: Final = "/etc/keystone-federation-proxy"
SIDECAR: Final = "the sidecar"
METADATA_VOLUME: Final = "federation-metadata"
"""Volume for mod_auth_openidc's documents."""
MELLON_VOLUME: Final = "federation-mellon"
"""Volume for mod_auth_mellon's documents."""
REDIRECT_PATH: Final = "/v3/OS-FEDERATION/redirect_uri"
"""The OIDC redirect path. It must not be a Keystone resource or a prefix of a protected path."""
FLOWS: Final = ("code", "code id_token", "code id_token token", "code token", "id_token", "id_token token")
"""Response types that mod_auth_openidc supports. It falls back to the first."""
LUA_CHECK_PATH: Final = "/v3/auth/OS-FEDERATION/moorage-lua"
NO_LUA: Final = "moorage-needs-mod-lua"
"""A cloud's own Apache responds with this text on LUA_CHECK_PATH if it lacks mod_lua."""
HEALTH_CHECK_PROVIDER: Final = "moorage-health-check"
"""Reserved provider ID. The health check relies on Keystone returning 404 for it."""
PASSPHRASE_SUFFIX: Final = "-oidc-crypto-passphrase"  # noqa: S105 - the end of a name
"""Name suffix of the Secret with the passphrase of OIDC sessions."""
PAIR_SUFFIX: Final = "-saml-sp"
"""Name suffix of the Secret with the generated SAML key pair."""
METADATA_SUFFIX: Final = "-saml-sp-metadata"
"""Name suffix of the Secret with the service provider metadata."""
KEY_LIMIT: Final = 253
"""Longest data key of a Secret."""
RESERVED_KEYS: Final = frozenset({"proxy.conf", "httpd-base.conf"})
"""Keys of the federation Secret that all backends share."""
MAX_DASHES: Final = 9
"""A header name with n dashes has 2^n spellings to strip."""
MAX_SPELLINGS: Final = 2048
"""Limit for all headers of one backend together."""
_MAX_LISTED: Final = 3
ID: Final = re.compile(r"[A-Za-z0-9_-]+")
"""Valid protocol and header names."""
PROVIDER_ID: Final = re.compile(r"[A-Za-z0-9_-][A-Za-z0-9_.-]*")
"""Valid identity provider names. A leading dot could form a relative path segment."""
REMOTE_ID_LIMIT: Final = 64
"""Longest remote ID that Keystone's API accepts, although its database allows 255."""
ENDPOINT_REQUIREMENT: Final = (
    "federation needs an http or https URL with a plain host name,"
    " and a path of letters, digits, -, _ and dots before /v3"
)
_PREFIX: Final = re.compile(r"(?!/v3(/|$))(/[A-Za-z0-9_-][A-Za-z0-9_.-]*)*")
"""Valid URL prefixes. One that starts with /v3 could not be told from Keystone's own paths."""
_HOST: Final = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?")
_RESERVED_HEADERS: Final = re.compile(
    r"ACCEPT(-.*)?|AUTHORIZATION|CONNECTION|CONTENT-.*|COOKIE|EXPECT|HOST|KEEP-ALIVE|ORIGIN|REFERER|TE|TRAILER|TRANSFER-ENCODING|UPGRADE"
    r"|USER-AGENT|VIA|X-AUTH-TOKEN|X-SUBJECT-TOKEN|X-FORWARDED-.*|FORWARDED|OPENSTACK-.*"
)
"""Headers that clients or the sidecar set, which therefore cannot carry claims."""


@dataclass(frozen=True, slots=True)
class SidecarPart:
    """A backend's part of the sidecar configuration.

    Args:
        fragment: self-contained directives that protect its paths.
        alone: directives for the protocol's websso path, used if no other backend has that protocol.
        documents: file names in the Apache module's directory, by data key.
        authorities: the provider's CA bundle in PEM, if declared.
        shared: fields on which all backends of this type must agree.
        pair: the SAML service provider's key pair.
        secret_fragment: directives with secrets. Only an ExternalKeystone keeps them apart from `fragment`.
        max_token_age: the seconds for which a bearer token is accepted, if they are limited.
        has_joined_values: whether one value of a claim may stand for several, with `;` between them.
    """

    type: Literal["OIDC", "SAML"]
    provider: str
    protocol: str
    remote_id: str
    remote_id_attribute: str
    fragment: str = field(repr=False)
    alone: str = field(repr=False)
    documents: Mapping[str, str]
    authorities: bytes = b""
    shared: Mapping[str, str] = field(default_factory=dict)
    pair: Pair | None = None
    secret_fragment: str = field(default="", repr=False)
    max_token_age: int | None = None
    has_joined_values: bool = False


class PublicUrl(NamedTuple):
    """Keystone's parsed public URL. `port` is None if it is the scheme's default, and `url` ends with `prefix`."""

    url: str
    scheme: str
    host: str
    port: int | None
    prefix: str = ""

    @property
    def authority(self) -> str:
        """The value of the Host header."""
        return self.host if self.port is None else f"{self.host}:{self.port}"


def base_of(url: str) -> PublicUrl | None:
    """Parse a public URL without `/v3`, or return None if it cannot serve federation."""
    if base_fault(url):
        return None
    parts = urlsplit(url)
    host = parts.hostname or ""
    port = parts.port
    own = port is None or port == {"http": 80, "https": 443}[parts.scheme]
    origin = f"{parts.scheme}://{host}" + ("" if own else f":{port}")
    prefix = parts.path.rstrip("/")
    return PublicUrl(origin + prefix, parts.scheme, host, None if own else port, prefix)


def base_fault(url: str) -> str:
    """Explain why a public URL without `/v3` cannot serve federation, or return ""."""
    try:
        parts = urlsplit(url)
        _ = parts.port
    except ValueError:
        return "has no valid host and port"
    path = parts.path.rstrip("/")
    faults = {
        "is not an http or https URL": parts.scheme not in ("http", "https"),
        "contains a user name or password": parts.username or parts.password,
        f"has the path {path!r}": not _PREFIX.fullmatch(path),
        "has a query (?)": parts.query,
        "has a fragment (#)": parts.fragment,
        "does not have a plain host name": not _HOST.fullmatch(parts.hostname or ""),
    }
    return next((why for why, found in faults.items() if found), "")


def endpoint_problem(url: str) -> str:
    """Explain why a declared public endpoint cannot serve federation, or return ""."""
    why = base_fault(url.rstrip("/").removesuffix("/v3").rstrip("/"))
    return f"{why}, and {ENDPOINT_REQUIREMENT}" if why else ""


def federated(backend: KeystoneIdentityBackend) -> Oidc | Saml | None:
    return backend.spec.oidc or backend.spec.saml


def provider_name(backend: KeystoneIdentityBackend) -> str:
    block = federated(backend)
    return (block.identity_provider_name if block else None) or backend.metadata.name


def server_of(spec: Spec) -> str:
    """Name the Apache that logs the backend's users in, for messages."""
    return "the cloud's Apache" if spec.keystone_ref.is_external else SIDECAR


def provider_key(provider: str) -> str:
    """Normalize a provider name for comparison. MySQL ignores letter case."""
    return provider.lower()


def is_registrable(remote_id: str) -> bool:
    """Whether Keystone can store the remote ID. If not, the sidecar and the mapping check it instead."""
    return len(remote_id) <= REMOTE_ID_LIMIT


def auth_path(provider: str, protocol: str) -> str:
    """Return the login path for command-line clients."""
    return f"/v3/OS-FEDERATION/identity_providers/{provider}/protocols/{protocol}/auth"


def redirect_path(deployed_by: str | None) -> str:
    """Return the path of the OIDC redirect URI.

    kolla-ansible's Apache has a redirect URI of its own.
    """
    return "/redirect_uri" if deployed_by else REDIRECT_PATH


def websso_path(provider: str, protocol: str) -> str:
    """Return the login path for browsers."""
    return f"/v3/auth/OS-FEDERATION/identity_providers/{provider}/protocols/{protocol}/websso"


def global_websso_path(protocol: str) -> str:
    """Return the browser login path that names only a protocol."""
    return f"/v3/auth/OS-FEDERATION/websso/{protocol}"


def mellon_path(provider: str, protocol: str) -> str:
    """Return the base path of the SAML service provider endpoints."""
    return f"{auth_path(provider, protocol)}/mellon"


def websso_redirect(base: PublicUrl, provider: str, protocol: str) -> apache.Lines:
    """Redirect the protocol's login path to the provider's.

    Keystone serves the former only for registered remote IDs.
    """
    lines = (
        apache.directive("Require", "all", "granted"),
        apache.directive("ProxyPass", "!"),
        apache.directive("Redirect", "307", base.url + websso_path(provider, protocol)),
    )
    return apache.section("Location", base.prefix + global_websso_path(protocol), lines)


def issuer_basename(issuer: str) -> str:
    """Return the base name under which mod_auth_openidc looks for an issuer's documents."""
    _, _, rest = issuer.partition("://")
    return quote(rest.rstrip("/"), safe="~")


def data_key(backend: KeystoneIdentityBackend, what: str) -> str:
    return f"{backend.metadata.name}.{what}"


def digest(contents: Mapping[str, bytes]) -> bytes:
    total = hashlib.sha256()
    for name in sorted(contents):
        total.update(b"%d:%s=%d:%s\n" % (len(name), name.encode(), len(contents[name]), contents[name]))
    return total.hexdigest().encode() + b"\n"


# --- headers


def claims(backend: KeystoneIdentityBackend) -> tuple[str, ...]:
    """Return the sorted WSGI keys of the claims that travel as headers: the remote ID, mapped claims and attributes."""
    block = federated(backend)
    if block is None or backend.spec.keystone_ref.is_external:
        return ()
    found = {block.remote_id_attribute}
    found |= {remote.type for rule in backend.spec.mappings or () for remote in rule.remote}
    found |= {f"HTTP_MELLON_{name}" for name in _forwarded(block)}
    return tuple(sorted(found | _claims_of_kept_rules(backend)))


def _claims_of_kept_rules(backend: KeystoneIdentityBackend) -> set[str]:
    """Return the claims that the accepted rules read, if an edit of the rules is held back.

    A rule that stays in effect during a hold may read a claim that no declared rule does.
    """
    held = stored_hold(backend, MAPPING_REJECTED) or stored_hold(backend, TEST_INCONCLUSIVE)
    accepted = backend.status.accepted
    if held is None or accepted is None:
        return set()
    return {remote["type"] for rule in accepted.settings.get("mappings", ()) for remote in rule["remote"]}


def _forwarded(block: Oidc | Saml) -> tuple[str, ...]:
    return block.forwarded if isinstance(block, Saml) else ()


def claim_fault(key: str) -> str:
    """Explain why a WSGI key cannot carry a claim, or return "".

    Keystone treats its whole environ as the assertion. Keys without HTTP_ come from the request line (such as
    QUERY_STRING) or the server, and the sidecar cannot sanitize them.
    """
    if not key.startswith("HTTP_"):
        return (
            "must start with HTTP_:"
            " other keys of Keystone's environ are not claims, and any client can set them through the request URL"
        )
    name = header_of(key)
    if name is None:
        return "must be HTTP_ and the name of a request header"
    if _RESERVED_HEADERS.fullmatch(name):
        return "is a header that every client sends: anybody could forge it"
    if name.count("-") > MAX_DASHES:
        return f"has more than {MAX_DASHES} underscores: it has too many spellings to protect from forgery"
    return ""


def header_of(key: str) -> str | None:
    """Return the dashed header name of a WSGI key, or None if it is not a header."""
    name = key[5:] if key.startswith("HTTP_") else ""
    return name.replace("_", "-").upper() if ID.fullmatch(name) else None


def spellings(header: str) -> Iterator[str]:
    """Yield every name that a WSGI server reads as this header: each dash may be an underscore."""
    first, *others = header.split("-")
    for separators in product("-_", repeat=len(others)):
        yield first + "".join(separator + word for separator, word in zip(separators, others, strict=True))


def spelling_count(header: str) -> int:
    return 1 << header.count("-")


def claims_fault(backend: KeystoneIdentityBackend) -> str:
    """Explain why the backend's claims cannot be protected from forgery, or return ""."""
    for key in claims(backend):
        if why := claim_fault(key):
            return f"{key} {why}; name another key in mappings or remoteIDAttribute"
    return spelling_limit_fault(backend)


def spelling_limit_fault(backend: KeystoneIdentityBackend) -> str:
    headers = _headers(backend)
    many = sum(map(spelling_count, headers))
    if many <= MAX_SPELLINGS:
        return ""
    costliest = sorted(headers, key=lambda name: (-spelling_count(name), name))[:_MAX_LISTED]
    named = ", ".join(f"HTTP_{name.replace('-', '_')} ({spelling_count(name)})" for name in costliest)
    return (
        f"its claims have {many} spellings, at most {MAX_SPELLINGS} can be protected from forgery,"
        f" and each underscore in a name doubles them: use fewer claims or shorter names; the longest: {named}"
    )


def costliest_field(backend: KeystoneIdentityBackend) -> str:
    """Return the field that contributes the most header spellings."""
    block = federated(backend)
    headers = _headers(backend)
    forwarded = {header_of(f"HTTP_MELLON_{name}") for name in _forwarded(block)} if block else set()
    assignment = sum(spelling_count(name) for name in headers if name in forwarded)
    return "spec.saml.forwardAttributes" if 2 * assignment > sum(map(spelling_count, headers)) else "spec.mappings"


def stripped(backend: KeystoneIdentityBackend) -> frozenset[str]:
    """Return the headers to strip from client requests while this backend is attached.

    A backend that exceeds the spelling limit is never served, and only the headers that fit are stripped.
    """
    found: set[str] = set()
    left = MAX_SPELLINGS
    for name in sorted(_headers(backend), key=lambda item: (spelling_count(item), item)):
        left -= spelling_count(name)
        if left < 0:
            break
        found.add(name)
    return frozenset(found)


def _headers(backend: KeystoneIdentityBackend) -> frozenset[str]:
    names = (header_of(key) for key in claims(backend) if not claim_fault(key))
    return frozenset(name for name in names if name)
