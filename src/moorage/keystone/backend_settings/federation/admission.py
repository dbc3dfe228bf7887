"""Admission rules shared by OIDC and SAML backends."""

from collections.abc import Iterator, Mapping
from typing import Final
from urllib.parse import urlsplit

from moorage.core.addresses import internal
from moorage.core.urls import url_fault, without_user
from moorage.keystone.backend_settings.field_checks import control_characters
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.review import BlockedHostWarning, Finding

from .sidecar import HEALTH_CHECK_PROVIDER, PROVIDER_ID, SIDECAR, provider_key

STOCK_PROTOCOLS: Final = frozenset({"openid", "mapped", "saml2", "x509"})
LOCAL_METHODS: Final = frozenset(
    {"application_credential", "ec2credential", "external", "kerberos", "oauth1", "password", "token", "totp"}
)
"""Authentication methods of Keystone 30 that do not accept federated claims."""
OWNED_SECTIONS: Final = frozenset(
    [
        "default",
        "token",
        "fernet_tokens",
        "fernet_receipts",
        "credential",
        "cache",
        "memcache",
        "paste_deploy",
        "oslo_middleware",
        "oslo_policy",
        "identity",
        "database",
        "auth",
        "federation",
        "openid",
    ]
)
"""Sections of keystone.conf that the operator owns. A protocolID becomes a section, so it must not be one of them."""
OTHER_SECTIONS: Final = frozenset(
    [
        "api", "assignment", "catalog", "cors", "domain_config", "endpoint_filter", "endpoint_policy", "healthcheck",
        "identity_mapping", "jwt_tokens", "ldap", "oauth2", "oslo_concurrency", "policy", "profiler", "receipt",
        "resource", "revoke", "role", "saml", "security_compliance", "shadow_users", "signing", "tokenless_auth",
        "trust", "unified_limit", "wsgi",
    ]
)  # fmt: skip
"""Other sections that Keystone 30 defines."""
_IDP_NAME_LIMIT: Final = 64


def fits_idp_name(name: str) -> bool:
    return len(name) <= _IDP_NAME_LIMIT and bool(PROVIDER_ID.fullmatch(name))


def check_embedded(path: str, value: str | None) -> Iterator[FieldError]:
    """Check a value that is embedded in the Apache configuration."""
    yield from control_characters(path, value)
    if value is not None and '"' in value:
        yield invalid(path, value, "must not contain a double quote")
    if value is not None and "${" in value:
        yield invalid(path, value, "must not contain ${: Apache would expand it")


def check_protocol(path: str, protocol: str, *, allowed: str = "") -> Iterator[Finding]:
    """Refuse a protocolID that Keystone cannot use, and warn about one that needs a plugin.

    A protocolID becomes both a section of keystone.conf and an authentication method.
    """
    plain = protocol.lower()
    usable = f"nobody could log in; write `protocolID: {allowed or 'mapped'}`"
    if plain in OWNED_SECTIONS - {allowed}:
        yield invalid(path, protocol, "collides with a keystone.conf section that the operator owns")
    elif plain in LOCAL_METHODS:
        yield invalid(path, protocol, f"is a local authentication method that accepts no claims: {usable}")
    elif plain in OTHER_SECTIONS:
        yield invalid(path, protocol, f"is a section of keystone.conf and not an authentication method: {usable}")
    elif protocol not in STOCK_PROTOCOLS:
        yield (
            f"{path}: stock Keystone knows the methods {', '.join(sorted(STOCK_PROTOCOLS))};"
            f" {protocol!r} needs a plugin"
        )


def check_provider_name(
    path: str, resource: str, declared: str | None, *, sidecar: bool = True
) -> Iterator[FieldError]:
    """Require an explicit provider name if the resource name cannot serve as the default."""
    if sidecar and provider_key(declared or resource) == HEALTH_CHECK_PROVIDER:
        detail = "is reserved for the sidecar's health check; choose another name"
        yield invalid(f"{path}.identityProviderName", declared or resource, detail)
    if not declared and not fits_idp_name(resource):
        detail = f"the resource name {resource!r} cannot serve as identity provider name: set identityProviderName"
        yield required(f"{path}.identityProviderName", detail)


def check_url(path: str, url: str | None) -> Iterator[FieldError]:
    """Reject an unusable URL without repeating any password in it."""
    if url is not None and (why := url_fault(url)):
        yield invalid(path, without_user(url), why)


def check_fetched(path: str, url: str | None) -> Iterator[str]:
    """Warn if SSRF protection is likely to block the operator's fetch of this URL."""
    if (found := _internal(url)) is None:
        return
    host, kind, what = found
    if kind == "special":
        allowed = "and the operator never fetches from one"
    else:
        network = "a loopback network" if kind == "loopback" else "a network"
        allowed = f"and the operator fetches from one only if {_FLAG} names {network} that contains it"

    warning = BlockedHostWarning(f"{path}: {host} is {what}, {allowed}")
    warning.host = host
    yield warning


_FLAG: Final = "--allow-private-networks"


_INTERNAL_HINTS: Final = {
    "loopback": "for {server} that is its own {host}",
    "special": "in a cloud this may reach the metadata service and expose the machine's credentials",
    "private": "make sure that this is the provider and not another internal service",
}


def check_called(path: str, urls: Mapping[str, str | None], server: str = SIDECAR) -> Iterator[str]:
    """Warn once per internal host that Apache calls, since its requests have no SSRF protection.

    Args:
        urls: URLs by field name below `path`.
        server: the name of that Apache in messages.
    """
    hosts: dict[tuple[str, str, str], list[str]] = {}
    for field, url in urls.items():
        if found := _internal(url):
            hosts.setdefault(found, []).append(field)
    for (host, kind, what), fields in hosts.items():
        hint = _INTERNAL_HINTS[kind].format(server=server, host="pod" if server == SIDECAR else "host")
        message = f"{host} is {what}, and {server} calls it during logins without SSRF protection: {hint}"
        yield f"{path}: {', '.join(fields)}: {message}"


def _internal(url: str | None) -> tuple[str, str, str] | None:
    """Return the host, address category and description if the host is internal."""
    try:
        host = urlsplit(url or "").hostname or ""
    except ValueError:
        return None
    found = internal(host)
    return (host, *found) if found else None
