"""Send HTTP requests to the Services and pods that a controller manages."""

import ssl
from typing import Final, Protocol

from moorage.core.meta import JsonObject, status_of
from moorage.core.urls import host_port
from moorage.http.client import RESPONSE_LIMIT, Sender, Servers
from moorage.http.endpoint import Response, exact_timeout, read_response
from moorage.http.errors import ConnectError, translate_errors
from moorage.http.sessions import Sessions

_CONNECT_TIMEOUT: Final = 10.0


class WorkloadHttp(Servers, Protocol):
    """URLs have the form `http://NAME.NAMESPACE.svc.DOMAIN:PORT/PATH`. Failures raise HttpError or TimeoutError."""

    async def get(self, url: str, timeout: float) -> Response: ...

    async def get_pod(self, pod: JsonObject, port: int, path: str, timeout: float) -> Response: ...


class DirectHttp:
    """Reaches workloads on the operator's own cluster."""

    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions

    def server(self, url: str, tls: ssl.SSLContext | None = None) -> Sender:
        return self._sessions.calls.server(url, tls)

    async def get(self, url: str, timeout: float) -> Response:
        session = self._sessions.get("workloads")
        limit = exact_timeout(timeout, _CONNECT_TIMEOUT)
        with translate_errors():
            async with session.get(url, timeout=limit, allow_redirects=False) as response:
                return await read_response(response, RESPONSE_LIMIT)

    async def get_pod(self, pod: JsonObject, port: int, path: str, timeout: float) -> Response:
        address = status_of(pod).get("podIP")
        if not address:
            raise ConnectError("the pod has no address yet")
        return await self.get(f"http://{host_port(address, port)}{path}", timeout)
