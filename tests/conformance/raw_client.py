"""A minimal HTTPS client that sends requests verbatim and returns responses and watch events uninterpreted."""

import http.client
import json
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

TIMEOUT = 20.0
"""Response timeout in seconds."""

QUIET = 15.0
"""Seconds without events after which a watch counts as silent."""


@dataclass(frozen=True)
class Access:
    """How a test reaches a server as its administrator."""

    url: str
    trust: ssl.SSLContext
    token: str = ""
    client: ssl.SSLContext | None = None

    def connect(self, *, as_admin: bool) -> http.client.HTTPSConnection:
        context = self.client if as_admin and self.client else self.trust
        address = urlsplit(self.url)
        return http.client.HTTPSConnection(address.hostname or "", address.port, context=context, timeout=TIMEOUT)


@dataclass(frozen=True)
class Request:
    """One request. A `token` of "" means the administrator, and None means anonymous."""

    method: str
    path: str
    headers: Mapping[str, str | list[str]]
    body: bytes | None = None
    token: str | None = ""


@dataclass(frozen=True)
class Response:
    """The status, headers and body of a response."""

    status: int
    content_type: str
    warnings: tuple[str, ...]
    headers: Mapping[str, str]
    text: str

    @property
    def body(self) -> Any:
        """The body as JSON, as the events of a finished watch, or as text."""
        try:
            return json.loads(self.text)
        except ValueError:
            return self._lines()

    def _lines(self) -> Any:
        try:
            return [json.loads(line) for line in self.text.splitlines()]
        except ValueError:
            return self.text


class Stream:
    """An open watch."""

    def __init__(self, connection: http.client.HTTPSConnection, response: http.client.HTTPResponse) -> None:
        self._connection, self._response = connection, response
        if connection.sock:
            connection.sock.settimeout(QUIET)

    def events(self, count: int | None) -> list[Any]:
        """Read the next `count` events, or all until the watch closes. A timeout appends `quiet`."""
        found: list[Any] = []
        while count is None or len(found) < count:
            try:
                line = self._response.readline()
            except TimeoutError:
                return [*found, "quiet"]
            if not line:
                return [*found, "closed"]
            found.append(json.loads(line))
        return found

    def close(self) -> None:
        self._connection.close()


class RawClient:
    """A client that keeps one connection per identity."""

    def __init__(self, access: Access) -> None:
        self._access = access
        self._connections: dict[bool, http.client.HTTPSConnection] = {}

    def _send(self, connection: http.client.HTTPSConnection, request: Request) -> http.client.HTTPResponse:
        token = self._access.token if request.token == "" else request.token
        connection.putrequest(request.method, request.path, skip_accept_encoding=True)
        headers: dict[str, str | list[str]] = {"User-Agent": "conformance", "Accept": "application/json"}
        headers |= request.headers
        if token:
            headers["Authorization"] = f"Bearer {token}"
        for name, value in headers.items():
            for one in value if isinstance(value, list) else [value]:
                connection.putheader(name, one)
        if request.body is not None:
            connection.putheader("Content-Length", str(len(request.body)))
        connection.endheaders(request.body)
        return connection.getresponse()

    def send(self, request: Request) -> Response:
        """Send a request and read the response, reconnecting once if the server closed a keep-alive connection."""
        admin = request.token == ""
        for attempt in (1, 2):
            connection = self._connections.pop(admin, None) or self._access.connect(as_admin=admin)
            try:
                response = self._send(connection, request)
                text = response.read().decode(errors="replace")
                break
            except http.client.HTTPException, ConnectionError:
                connection.close()
                if attempt == 2:
                    raise
        if not response.will_close:
            self._connections[admin] = connection
        return Response(
            response.status,
            response.headers.get("Content-Type", "").split(";")[0],
            tuple(response.headers.get_all("Warning", [])),
            {name.lower(): value for name, value in response.headers.items()},
            text,
        )

    def open(self, request: Request) -> Stream | Response:
        """Open a watch, or return the full response if its status is not 200."""
        connection = self._access.connect(as_admin=request.token == "")
        response = self._send(connection, request)
        if response.status == 200:
            return Stream(connection, response)
        text = response.read().decode(errors="replace")
        connection.close()
        return Response(response.status, response.headers.get("Content-Type", ""), (), {}, text)

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()
