"""The client for the JSON APIs that Moorage administers. User-supplied URLs also need `ssrf`."""

import asyncio
import re
import ssl
from collections.abc import Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import cached_property
from http import HTTPStatus
from typing import Final, Protocol, Self
from urllib.parse import urlsplit

from aiohttp import SocketFactoryType
from aiohttp.abc import AbstractResolver

from .endpoint import Endpoint, Response, exact_timeout, read_response
from .errors import StaleConnection
from .resolver import SystemResolver
from .tls import client_context

RESPONSE_LIMIT: Final = 8 * 1024 * 1024
"""Maximum size of a response body in bytes, after decompression."""
_MAX_CONCURRENT: Final = 8
"""Requests in flight per server, kept low so that the server's other users do not queue behind the operator."""
_KEEPALIVE: Final = 15.0
_CONNECT_TIMEOUT: Final = 5.0
SAFE_METHODS: Final = frozenset({"GET", "HEAD", "OPTIONS"})
_IDEMPOTENT_METHODS: Final = SAFE_METHODS | {"PUT", "DELETE"}
_TARGET: Final = re.compile(r"[!-~]+")
_HEADER_VALUE: Final = re.compile(r"[\t -~]*")
_on_unanswered_write: Final[ContextVar[Callable[[], None]]] = ContextVar("on_unanswered_write", default=lambda: None)


@contextmanager
def observe_unanswered_writes(observer: Callable[[], None]) -> Iterator[None]:
    """Call `observer` for each write within the block that may take effect after its sender stopped waiting."""
    token = _on_unanswered_write.set(observer)
    try:
        yield
    finally:
        _on_unanswered_write.reset(token)


@dataclass(frozen=True, slots=True)
class Call:
    """One request.

    Args:
        target: the percent-encoded path and query, relative to the server's URL.
        body: encoded as `content_type` says.
        read_only: exempts a POST that changes nothing important, such as a login, from the leadership fence.
        response_limit: replaces RESPONSE_LIMIT, for a list that the server cannot page.
    """

    method: str
    target: str
    headers: Sequence[tuple[str, str]] = field(default=(), repr=False)
    body: bytes | None = field(default=None, repr=False)
    read_only: bool = False
    response_limit: int | None = None
    content_type: str = "application/json"

    @property
    def is_write(self) -> bool:
        return self.method not in SAFE_METHODS and not self.read_only


class Sender(Protocol):
    """Sends requests to one base URL, directly or through a proxy."""

    @property
    def host(self) -> str: ...

    @property
    def port(self) -> int: ...

    async def send(self, call: Call, timeout: float) -> Response: ...


class Servers(Protocol):
    def server(self, url: str, tls: ssl.SSLContext | None = None) -> Sender: ...


class Server:
    """The client for one base URL, such as `http://keystone.default.svc:5000/v3`."""

    def __init__(
        self,
        url: str,
        tls: ssl.SSLContext | None,
        resolver: AbstractResolver,
        fence: Callable[[], None] | None,
        *,
        server_name: str = "",
        socket_factory: SocketFactoryType | None = None,
    ) -> None:
        parts = urlsplit(url)
        self._server_name = server_name
        self.host = parts.hostname or ""
        self.port = parts.port or (443 if parts.scheme == "https" else 80)
        self._prefix = parts.path
        self._tls = tls
        self._fence = fence
        self._slots = asyncio.Semaphore(_MAX_CONCURRENT)
        self._endpoint = Endpoint(url, keepalive=_KEEPALIVE, resolver=resolver, socket_factory=socket_factory)

    async def send(self, call: Call, timeout: float) -> Response:
        """Send a request, and repeat an idempotent one once if its pooled connection was stale.

        Waiting for a free slot does not count towards `timeout`.

        Raises:
            HttpError, TimeoutError: no complete response arrived.
            ValueError: the target or a header contains an invalid character.
        """
        if not _TARGET.fullmatch(self._prefix + call.target):
            raise ValueError("the path is not percent-encoded")
        for name, value in call.headers:
            if not _HEADER_VALUE.fullmatch(value):
                raise ValueError(f"header {name} contains a line break or another invalid character")
        async with self._slots:
            try:
                return await self._attempt(call, timeout)
            except StaleConnection:
                if call.method not in _IDEMPOTENT_METHODS:
                    raise
                return await self._attempt(call, timeout)

    async def _attempt(self, call: Call, timeout: float) -> Response:
        if not call.is_write:
            return await self._exchange(call, timeout)

        report_unanswered = _on_unanswered_write.get()
        try:
            response = await self._exchange(call, timeout)
        except TimeoutError, asyncio.CancelledError:
            report_unanswered()
            raise

        if response.status == HTTPStatus.GATEWAY_TIMEOUT:  # a proxy stopped waiting, and the server may still be busy
            report_unanswered()
        return response

    async def _exchange(self, call: Call, timeout: float) -> Response:
        headers = [("Accept", "application/json"), ("User-Agent", "moorage"), *call.headers]
        if call.body is not None:
            headers.append(("Content-Type", call.content_type))
        async with self._endpoint.request(
            call.method,
            call.target,
            headers=headers,
            body=call.body,
            tls=self._tls,
            server_name=self._server_name,
            timeout=exact_timeout(timeout, _CONNECT_TIMEOUT),
            fence=self._fence if call.is_write else None,
        ) as response:
            return await read_response(response, call.response_limit or RESPONSE_LIMIT)

    async def close(self) -> None:
        await self._endpoint.aclose()


class Calls:
    """The API clients of a process, one per URL and TLS context.

    Args:
        resolver: defaults to the system's resolver.
        fence: called just before each write is sent, retries included. It raises once leadership is lost.
        socket_factory: creates each socket, and may refuse its address.
    """

    def __init__(
        self,
        *,
        resolver: AbstractResolver | None = None,
        fence: Callable[[], None] | None = None,
        socket_factory: SocketFactoryType | None = None,
    ) -> None:
        self._resolver = resolver or SystemResolver()
        self._fence = fence
        self._socket_factory = socket_factory
        self._servers: dict[tuple[str, ssl.SSLContext | None], Server] = {}

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def server(self, url: str, tls: ssl.SSLContext | None = None) -> Server:
        """Return the client for a base URL. Without `tls`, the system's CAs are trusted."""
        if (url, tls) not in self._servers:
            context = (tls or self._system_tls) if urlsplit(url).scheme == "https" else None
            self._servers[url, tls] = Server(
                url, context, self._resolver, self._fence, socket_factory=self._socket_factory
            )
        return self._servers[url, tls]

    @cached_property
    def _system_tls(self) -> ssl.SSLContext:
        return client_context()

    async def close(self) -> None:
        async with AsyncExitStack() as stack:  # closes the rest even if this task is cancelled
            while self._servers:
                stack.push_async_callback(self._servers.popitem()[1].close)
