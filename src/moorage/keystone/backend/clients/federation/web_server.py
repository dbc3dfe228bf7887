"""Check anonymously that an ExternalKeystone's web server and keystone.conf are set up for a provider."""

import html
import ssl
from typing import Final
from urllib.parse import parse_qs, urljoin, urlsplit

from moorage.core import json as wire
from moorage.http.client import Call, Servers
from moorage.http.errors import HttpError
from moorage.keystone.backend_settings.federation.desired import DesiredObjects
from moorage.keystone.backend_settings.federation.sidecar import LUA_CHECK_PATH, NO_LUA, base_of, websso_path
from moorage.keystone.backend_settings.render_inputs import Document
from moorage.keystone.types.external import KOLLA_STEPS, ExternalKeystone
from moorage.keystone.types.federation import Oidc, Saml

_TIMEOUT: Final = 10.0
_MAX_REDIRECTS: Final = 3
_NO_METHOD: Final = "moorage-check"


async def fault(
    http: Servers,
    keystone: ExternalKeystone,
    tls: ssl.SSLContext | None,
    desired: DesiredObjects,
    document: Document,
    files_source: str,
    block: Oidc | Saml,
) -> str:
    """Explain why a browser could not log in, or would escape a check, or return ""."""
    try:
        if why := await _redirect_fault(http, keystone, tls, desired, document):
            if keystone.spec.deployed_by and desired.client_id:
                return f"{why}; {KOLLA_STEPS}"
            return f"{why}. The cloud's owner must install the files from {files_source}, and restart Apache"
        why = await _method_fault(http, keystone, tls, desired.protocol)
        return why or await _lua_fault(http, keystone, tls, block)
    except (HttpError, TimeoutError, ValueError) as error:
        return f"the login path under {keystone.public_base} cannot be checked: {str(error) or 'no response in time'}"


async def _lua_fault(http: Servers, keystone: ExternalKeystone, tls: ssl.SSLContext | None, block: Oidc | Saml) -> str:
    """Explain that the cloud's Apache cannot run the scripts that these settings need, or return ""."""
    lines = [] if block.value_delimiter == ";" else ['`valueDelimiter: ";"`']
    if isinstance(block, Oidc) and block.max_token_age is not None:
        lines.append("`maxTokenAgeSeconds: 0`")
    if not lines or keystone.spec.deployed_by:
        return ""

    response = await http.server(keystone.public_base, tls).send(Call("GET", LUA_CHECK_PATH), _TIMEOUT)
    if NO_LUA.encode() not in response.body:
        return ""
    return f"the cloud's owner must install Apache's mod_lua. To do without its checks, write {' and '.join(lines)}"


async def _redirect_fault(
    http: Servers, keystone: ExternalKeystone, tls: ssl.SSLContext | None, desired: DesiredObjects, document: Document
) -> str:
    """Follow the redirects of a browser login, and explain why they do not lead to the provider, or return "".

    Both Apache modules redirect to a path of their own first. No request is sent to the provider.
    """
    public = base_of(keystone.public_base)
    base = public.url if public else keystone.public_base
    start = url = base + websso_path(desired.provider, desired.protocol)
    for _ in range(_MAX_REDIRECTS):
        call = Call("GET", url.removeprefix(base), [("Accept", "text/html")])
        response = await http.server(base, tls).send(call, _TIMEOUT)
        if response.status == 200 and b"SAMLRequest" in response.body:  # a provider with only the POST binding
            return ""
        if "location" not in response.headers:
            return f"{start} responds with {response.status} instead of a redirect to the provider"
        url = urljoin(url, response.headers["location"])
        if not url.startswith(f"{base}/") or _is_providers(url, document):  # the two may share an origin
            break

    clients = parse_qs(urlsplit(url).query).get("client_id")
    if desired.client_id and clients and desired.client_id not in clients:
        return f"{start} redirects with another client ID than spec.oidc.clientID"

    return "" if _is_providers(url, document) else f"{start} redirects to an address that is not the provider's"


def _is_providers(url: str, document: Document) -> bool:
    endpoints = html.unescape(document.content.decode(errors="replace")).replace("\\/", "/")
    return url.partition("?")[0] in endpoints


async def _method_fault(http: Servers, keystone: ExternalKeystone, tls: ssl.SSLContext | None, protocol: str) -> str:
    """Return a message if Keystone's `[auth] methods` lacks the protocol, or else "".

    Keystone lists its methods when it refuses an unknown one. A response without the list proves nothing.
    """
    body = wire.dumps({"auth": {"identity": {"methods": [_NO_METHOD], _NO_METHOD: {}}}})
    call = Call("POST", "/auth/tokens", body=body, read_only=True)
    response = await http.server(keystone.api_url, tls).send(call, _TIMEOUT)
    try:
        methods = list(wire.loads(response.body)["error"]["identity"]["methods"])
    except ValueError, KeyError, TypeError:
        return ""
    return (
        ""
        if protocol in methods
        else f"the cloud's owner must append {protocol} to [auth] methods, and restart Keystone"
    )
