"""Send one TLS request with a verbatim path.

It runs in a thread, because an event loop may leave the socket open after the peer closes it.
"""

import asyncio
import http.client
import json
import ssl
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

LIMIT = 60
_POOL = ThreadPoolExecutor(48, "raw-http")
"""Larger than asyncio's default pool, so that background requests do not delay logins."""


@dataclass(frozen=True)
class Response:
    status: int
    headers: tuple[tuple[str, str], ...]
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode(errors="replace")

    @property
    def json(self) -> Any:
        """The decoded body; an empty object when it is no JSON."""
        try:
            return json.loads(self.body)
        except ValueError:
            return {}

    def header(self, name: str) -> str:
        return next((value for key, value in self.headers if key.lower() == name.lower()), "")


def send_blocking(
    trust: ssl.SSLContext, method: str, url: str, headers: Mapping[str, str], body: bytes | None = None
) -> Response:
    """Send one request from the calling thread."""
    scheme, _, rest = url.partition("://")
    authority, slash, path = rest.partition("/")
    connection = (
        http.client.HTTPSConnection(authority, context=trust, timeout=LIMIT)
        if scheme == "https"
        else http.client.HTTPConnection(authority, timeout=LIMIT)
    )
    try:
        connection.putrequest(method, (slash + path) or "/", skip_accept_encoding=True)
        for name, value in {"Connection": "close", **headers}.items():
            connection.putheader(name, value)
        if body is not None:
            connection.putheader("Content-Length", str(len(body)))
        connection.endheaders(body)
        found = connection.getresponse()
        return Response(found.status, tuple(found.getheaders()), found.read())
    finally:
        connection.close()


async def exchange(
    trust: ssl.SSLContext,
    method: str,
    url: str,
    headers: Mapping[str, str] | None = None,
    body: bytes | None = None,
) -> Response:
    """Send one request from a worker thread. Raises OSError or HTTPException if the connection fails."""
    return await asyncio.get_running_loop().run_in_executor(
        _POOL, send_blocking, trust, method, url, headers or {}, body
    )
