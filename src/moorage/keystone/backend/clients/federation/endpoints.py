"""List a provider's endpoints, with the credentials and CAs that logins use for them."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from moorage.core.meta import JsonObject, text_at
from moorage.keystone.backend_settings.federation.sidecar import FLOWS, base_of, redirect_path
from moorage.keystone.backend_settings.oidc.variant import metadata_url
from moorage.keystone.backend_settings.render_inputs import FilesInEffect
from moorage.keystone.backend_settings.saml.metadata import sign_on_url
from moorage.keystone.types.federation import Oidc, OidcEndpoints, Saml

BASIC: Final = "client_secret_basic"
POST: Final = "client_secret_post"
_MODULE_METHODS: Final = (BASIC, POST, "client_secret_jwt", "none", "bearer_access_token")


class Role(StrEnum):
    """The purpose of an endpoint, and the name of its check."""

    TOKEN = "TokenEndpoint"  # noqa: S105
    KEYS = "SigningKeys"
    INTROSPECTION = "IntrospectionEndpoint"
    AUTHORIZATION = "AuthorizationEndpoint"
    USERINFO = "UserinfoEndpoint"
    LOGOUT = "EndSessionEndpoint"
    ISSUER = "Issuer"
    SIGN_ON = "SingleSignOnService"


_MEMBERS: Final = {
    Role.TOKEN: "token_endpoint",
    Role.KEYS: "jwks_uri",
    Role.INTROSPECTION: "introspection_endpoint",
    Role.AUTHORIZATION: "authorization_endpoint",
    Role.USERINFO: "userinfo_endpoint",
    Role.LOGOUT: "end_session_endpoint",
}
_ALWAYS_MONITORED: Final = (Role.TOKEN, Role.KEYS, Role.INTROSPECTION)


@dataclass(frozen=True, slots=True)
class Client:
    id: str
    secret: str = field(repr=False)
    method: str = BASIC
    redirect_uri: str = ""
    uses_pkce: bool = False


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Equal endpoints get the same probe result.

    Args:
        path: the spec field that the URL comes from.
        roots: PEM trust roots, or None for the system's.
        issuer: the issuer that the response must name.
        obstacle: why it cannot be probed, if it cannot.
        is_monitored: it counts towards the verdict. The others are only probed before a change.
    """

    role: Role
    url: str
    path: str = field(compare=False)
    roots: bytes | None = field(default=None, repr=False)
    client: Client | None = None
    issuer: str = ""
    obstacle: str = ""
    is_monitored: bool = field(default=True, compare=False)


def saml_endpoints(saml: Saml, document: bytes) -> Iterator[Endpoint]:
    source = saml.idp_metadata
    name = "inline" if source.inline else "secretRef" if source.secret_ref else "url"
    if url := sign_on_url(document):
        yield Endpoint(Role.SIGN_ON, url, f"spec.saml.idpMetadata.{name}")


def oidc_endpoints(oidc: Oidc, files: FilesInEffect, base: str, deployed_by: str | None = None) -> Iterator[Endpoint]:
    document = json_object(files.document)
    roots = files.certificates or None
    clients = _clients(oidc, document, json_object(files.credential), base, deployed_by)

    for role, member in _MEMBERS.items():
        url = text_at(document, member)
        if not url or (role is Role.INTROSPECTION and not oidc.introspects):
            continue

        # Discovered addresses have no typos, so fewer requests show that the provider works.
        is_monitored = role in _ALWAYS_MONITORED or (oidc.endpoints is not None and role is not Role.LOGOUT)
        obstacle = _obstacle(oidc, role, clients[Role.TOKEN].method)
        path = _path(oidc, member)
        yield Endpoint(role, url, path, roots, clients.get(role), obstacle=obstacle, is_monitored=is_monitored)

    if issuer := text_at(document, "issuer"):
        yield Endpoint(Role.ISSUER, metadata_url(issuer), "spec.oidc.issuer", roots, issuer=issuer, is_monitored=False)


def json_object(content: bytes) -> JsonObject:
    """Parse untrusted JSON. Anything but an object yields an empty one."""
    try:
        found = json.loads(content)
    except ValueError, RecursionError:
        return {}
    return found if isinstance(found, dict) else {}


def _clients(
    oidc: Oidc, document: JsonObject, credential: JsonObject, base: str, deployed_by: str | None
) -> dict[Role, Client]:
    """Build the client settings for the token endpoint and the introspection endpoint.

    Introspection has its own directives, and uses Basic authentication whatever the provider lists.
    """
    client_id = text_at(credential, "client_id")
    secret = text_at(credential, "client_secret")
    public = base_of(base)
    redirect_uri = (public.url if public else base) + redirect_path(deployed_by)

    return {
        Role.TOKEN: Client(client_id, secret, _method(document), redirect_uri, oidc.pkce_method != "none"),
        Role.INTROSPECTION: Client(client_id, secret),
    }


def _method(document: JsonObject) -> str:
    """Return the method with which mod_auth_openidc would authenticate at the token endpoint, or "".

    The module prefers Basic authentication, and otherwise takes the first listed method that it supports.
    """
    listed = document.get("token_endpoint_auth_methods_supported")
    if not isinstance(listed, list) or BASIC in listed:
        return BASIC
    return next((method for method in listed if method in _MODULE_METHODS), "")


def _obstacle(oidc: Oidc, role: Role, method: str) -> str:
    if role is Role.INTROSPECTION and oidc.oauth2_introspection and oidc.oauth2_introspection.tls_verify is False:
        return "tlsVerify is false, and Moorage sends no secret to an unverified server"
    if role is not Role.TOKEN:
        return ""

    if oidc.response_type in FLOWS and "code" not in oidc.response_type.split():
        return "logins with this responseType do not use the client secret"
    return "" if method in (BASIC, POST) else f"logins use neither {BASIC} nor {POST}"


def _path(oidc: Oidc, member: str) -> str:
    if oidc.endpoints is not None:
        return f"spec.oidc.endpoints.{OidcEndpoints.alias_of(member)}"

    is_derived = oidc.provider_metadata_url in (None, metadata_url(oidc.issuer))
    return "spec.oidc.issuer" if is_derived else "spec.oidc.providerMetadataURL"
