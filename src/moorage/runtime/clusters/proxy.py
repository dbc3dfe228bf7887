"""Reach Services and pods on a target cluster through its API server's `proxy` subresources."""

import ssl
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final
from urllib.parse import unquote, urlsplit

from moorage.core import json as wire
from moorage.core.cluster_domain import service_of
from moorage.core.meta import JsonObject, key_of
from moorage.http.client import Call, Sender, Server
from moorage.http.endpoint import Response
from moorage.http.errors import ConnectError, ReadError
from moorage.http.resolver import SystemResolver
from moorage.kube.config import Connection
from moorage.kube.resources import PODS, SERVICES

_MAX_MESSAGE: Final = 500


class ProxiedHttp:
    """The `WorkloadHttp` of a target cluster. `fence` is called before each write."""

    def __init__(self, connection: Connection, fence: Callable[[], None]) -> None:
        tls = None if urlsplit(connection.server).scheme == "http" else connection.tls.context()
        self._connection = connection
        self._api = Server(connection.server, tls, SystemResolver(), fence, server_name=connection.tls.server_name)

    def server(self, url: str, tls: ssl.SSLContext | None = None) -> Sender:
        parts = urlsplit(url)
        host = parts.hostname or ""
        service = service_of(host)
        if service is None or parts.scheme != "http" or tls is not None:
            raise ValueError(f"{url} is not the plain HTTP address of a Service")
        (name, namespace), port = service, parts.port or 80
        return _Service(self, host, port, SERVICES.path(namespace, f"{name}:{port}", "proxy") + parts.path)

    async def get(self, url: str, timeout: float) -> Response:
        query = urlsplit(url).query
        return await self.server(url).send(Call("GET", f"?{query}" if query else ""), timeout)

    async def get_pod(self, pod: JsonObject, port: int, path: str, timeout: float) -> Response:
        key = key_of(pod)
        return await self.send(Call("GET", PODS.path(key.namespace, f"{key.name}:{port}", "proxy") + path), timeout)

    async def send(self, call: Call, timeout: float) -> Response:
        """Send a request whose target is a path on the API server, which drops our credentials before forwarding."""
        for segment in map(unquote, call.target.partition("?")[0].split("/")):
            # The API server decodes and normalizes the path, so these would address another resource.
            if "/" in segment or segment in (".", ".."):
                raise ValueError("an ID with a slash or of only dots cannot pass the target cluster's proxy")
        headers = [*call.headers, *self._connection.headers]
        if authorization := (await self._connection.credentials.current()).authorization:
            headers.append(("Authorization", authorization.reveal()))
        response = await self._api.send(replace(call, headers=headers), timeout)
        if response.status >= 400:
            _raise_for_proxy_error(response)
        return response

    async def close(self) -> None:
        await self._api.close()


@dataclass(frozen=True, slots=True)
class _Service:
    proxy: ProxiedHttp
    host: str
    port: int
    prefix: str

    async def send(self, call: Call, timeout: float) -> Response:
        return await self.proxy.send(replace(call, target=self.prefix + call.target), timeout)


def _raise_for_proxy_error(response: Response) -> None:
    """Raise a transport error if the response comes from the API server instead of the proxied service.

    The API server's own errors are never passed on, because a caller would take its 404 to mean that a remote object is
    gone.
    """
    if response.body.strip() == b"404 page not found":
        raise ConnectError("the target's API server does not proxy requests")
    try:
        body = wire.loads(response.body)
    except ValueError, RecursionError:
        return
    if isinstance(body, dict) and body.get("kind") == "Status" and body.get("apiVersion") == "v1":
        message = f"the target's API server answered {response.status}: {str(body.get('message'))[:_MAX_MESSAGE]}"
        raise ConnectError(message) if response.status < 500 else ReadError(message)
