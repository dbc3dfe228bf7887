"""Check that a service's public URL leads to its API.

The URL comes from a user, so the request carries no credential, follows no redirect and passes the address guard.
The only exception is a port that one-machine mode has published itself.
"""

import ssl
from typing import Final

from moorage.core import json as wire
from moorage.core.health import Check, Result
from moorage.core.published import published_address
from moorage.core.urls import url_fault, without_user
from moorage.http.client import Call
from moorage.http.endpoint import Response
from moorage.http.errors import HttpError
from moorage.http.sessions import Sessions
from moorage.openstack.kinds import SERVICE
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe

from .health import TIMEOUT

NAME: Final = "PublicEndpoint"


def is_published(ctx: ReconcileContext, url: str, port: int) -> bool:
    """Whether the URL names an address on which this machine publishes that port of a Service."""
    addresses = (published_address(service, port) for service in (ctx.cache.list(SERVICE) if ctx.local else ()))
    return any(f"{url}/".startswith(f"http://{address}/") for address in addresses if address)


def public_endpoint_probe(
    http: Sessions,
    url: str,
    *,
    settled: bool,
    name: str = NAME,
    tls: ssl.SSLContext | None = None,
    published: bool = False,
) -> Probe:
    """Request the version document.

    Args:
        settled: whether a proxy has had time to learn the route. Until then, its 404 is no definite error.
        published: the result of `is_published`.
    """
    target = without_user(url)
    servers = http.calls if published else http.guarded

    async def run() -> Check:
        if why := url_fault(url):
            return Check(name, Result.FAILED, "PublicEndpointWrong", f"the public endpoint {why}", target)

        try:
            response = await servers.server(url.rstrip("/"), tls).send(Call("GET", "/"), TIMEOUT)
        except (HttpError, TimeoutError, ValueError) as error:
            message = f"the operator cannot reach {target}: {str(error) or 'no response in time'}"
            return Check(name, Result.UNREACHABLE, "PublicEndpointUnreachable", message, target)

        if _is_version_document(response):
            return Check(name, Result.PASSED, "PublicEndpointResponds", f"{target} responds", target)

        message = f"{target} responds with status {response.status}, and not with the API's version"
        if response.status >= 500:
            return Check(name, Result.UNREACHABLE, "PublicEndpointUnreachable", message, target)
        if response.status in (200, 404):
            return Check(name, Result.FAILED if settled else Result.UNREACHABLE, "PublicEndpointWrong", message, target)
        # A proxy may redirect, or admit only certain clients.
        return Check(name, Result.UNTESTABLE, "PublicEndpointUnclear", message, target)

    return Probe(name, run, (url, tls, published), target)


def _is_version_document(response: Response) -> bool:
    try:
        body = wire.loads(response.body)
    except ValueError:
        return False
    return response.status in (200, 300) and isinstance(body, dict) and bool(body.keys() & {"version", "versions"})
