"""Serve an aiohttp handler with limits, without logging request data, and with a stop that closes every socket."""

import asyncio
import errno
import logging
import re
import socket
import ssl
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import ExitStack, aclosing, suppress
from http import HTTPStatus
from typing import Any, Final, cast

import structlog
from aiohttp import HttpVersion11, web
from aiohttp.http_exceptions import BadHttpMethod

from .acceptor import Acceptor, SocketLimit

Handler = Callable[[web.BaseRequest], Awaitable[web.StreamResponse]]

BODY_TIMEOUT: Final = 60.0
_HEAD_LIMIT: Final = 64 * 1024
_CANCEL_TIMEOUT: Final = 1.0
_REQUEST_LINE: Final = re.compile(rb"[A-Z]+ /")
_log = structlog.get_logger(__name__)

# aiohttp quotes malformed header lines in its log, and those may contain tokens.
_protocol_log = logging.getLogger(f"{__name__}.protocol")
_protocol_log.disabled = True


class BodyTooLarge(Exception):
    """The request body exceeds the limit."""


async def read_body(request: web.BaseRequest, limit: int) -> bytes:
    """Read a request body of at most `limit` bytes.

    Raises:
        BodyTooLarge: raised before reading if the declared length is over the limit.
        TimeoutError: the body did not arrive within BODY_TIMEOUT seconds.
        web.HTTPBadRequest: the body is malformed or the client disconnected.
    """
    if not request.body_exists:
        return b""
    if (request.content_length or 0) > limit:
        raise BodyTooLarge

    body = bytearray()
    async with asyncio.timeout(BODY_TIMEOUT):
        try:
            if request.version == HttpVersion11 and request.headers.get("Expect", "").lower() == "100-continue":
                await request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
                request.writer.output_size = 0  # the real response has not begun

            async for chunk in request.content.iter_any():
                body += chunk
                if len(body) > limit:
                    raise BodyTooLarge
        except OSError, web.RequestPayloadError:
            raise web.HTTPBadRequest from None

    return bytes(body)


async def send_stream(request: web.BaseRequest, response: web.StreamResponse, chunks: AsyncGenerator[bytes]) -> None:
    """Send chunks as fast as the client reads them. Unlike other handlers, this is cancelled on disconnect."""
    connection = cast(_Connection, request.protocol)
    connection.streaming = True
    if request.version < HttpVersion11:  # without chunked encoding, closing marks the end
        response.force_close()
    try:
        async with aclosing(chunks):
            await response.prepare(request)
            if request.method != "HEAD":
                async for chunk in chunks:
                    await response.write(chunk)
    except ConnectionError:
        response.force_close()
    except Exception as error:  # noqa: BLE001 - the status is already sent, so the response can only be ended
        _log.error("stream_failed", error=repr(error))
    finally:
        connection.streaming = False


class Listener:
    """Listening sockets and their connections.

    Args:
        handler: a request handler, or the `server` of an application's `web.AppRunner`.
        max_connections: further connections get a 503 response. None means no limit.
        max_sockets: a hard limit, TLS handshakes included. At it, a new connection displaces an idle one or waits.
        idle_timeout: seconds that a connection may take to send the headers of its next request.
        unknown_method: builds the response to a method that the HTTP parser does not know.
    """

    def __init__(
        self,
        handler: Handler | web.Server,
        tls: ssl.SSLContext | None = None,
        *,
        max_connections: int | None = 2000,
        max_sockets: int | None = None,
        max_header_bytes: int = _HEAD_LIMIT,
        idle_timeout: float = 120.0,
        unknown_method: Callable[[], web.Response] = lambda: _plain_error(405),
    ) -> None:
        self._handler = handler.request_handler if isinstance(handler, web.Server) else handler
        self._request_factory = handler.request_factory if isinstance(handler, web.Server) else None
        self._tls = tls
        self._limit = (
            None if max_sockets is None else SocketLimit(lambda: max_sockets - len(self.connections), self._close_one)
        )
        self.max_connections = max_connections
        self.max_header_bytes = max_header_bytes
        self.idle_timeout = idle_timeout
        self.unknown_method = unknown_method
        self.connections: set[_Connection] = set()
        self.tasks: set[asyncio.Task[Any]] = set()
        self._requests: set[asyncio.Task[Any]] = set()
        self._acceptors: list[Acceptor] = []
        self._stopping = False

    async def open(self, host: str, port: int) -> int:
        """Listen on every address of `host` and return the port. `*` means IPv4 and IPv6. Port 0 picks a free one."""
        name = None if host in ("", "*") else host
        addresses = socket.getaddrinfo(name, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
        with ExitStack() as stack:
            sockets: list[socket.socket] = []
            for family, *_, address in dict.fromkeys(addresses):
                try:
                    sockets.append(stack.enter_context(socket.create_server(address, family=family)))
                except OSError as error:
                    if name or error.errno != errno.EAFNOSUPPORT:  # a kernel may be built without IPv6
                        raise
            stack.pop_all()
        ports = [self.listen(bound) for bound in sockets]
        return ports[0]

    def listen(self, bound: socket.socket) -> int:
        """Take ownership of a bound socket, listen on it and return its port."""
        server = web.Server(self._dispatch, request_factory=self._request_factory)
        self._stopping = False
        self._acceptors.append(Acceptor(bound, lambda: _Connection(server, self), self._tls, self._limit))
        return int(bound.getsockname()[1])

    def _close_one(self) -> bool:
        idle = next((connection for connection in self.connections if connection.is_idle), None)
        if idle is not None:
            idle.abort()
        return idle is not None

    async def _dispatch(self, request: web.BaseRequest) -> web.StreamResponse:
        connection = cast(_Connection, request.protocol)
        connection.request_task = _track_current_task(self._requests)
        if connection.over_limit or self._stopping:
            return _plain_error(503)
        response = await self._handler(request)
        if response.status == HTTPStatus.REQUEST_TIMEOUT:  # aiohttp would keep waiting for the rest of the body
            response.force_close()
            connection.request_task.add_done_callback(lambda _: connection.force_close())
        # After a declined upgrade, the client's next bytes may belong to another protocol.
        if self._stopping or "Upgrade" in request.headers:
            response.force_close()
        return response

    async def close(self, grace: float) -> None:
        """Stop listening, give running requests `grace` seconds to finish, then abort the remaining connections."""
        try:
            while self._acceptors:
                await self._acceptors.pop().close()
            self._stopping = True
            for connection in self.connections:
                connection.close_if_idle()
            if self._requests:
                await asyncio.wait(self._requests, timeout=grace)
        finally:
            for connection in tuple(self.connections):
                connection.abort()
            for task in self.tasks:
                task.cancel()
        pending: list[asyncio.Future[Any]] = [*self.tasks, *(connection.closed for connection in self.connections)]
        if pending:
            await asyncio.wait(pending, timeout=_CANCEL_TIMEOUT)


class _Connection(web.RequestHandler):
    """aiohttp's protocol, tracked until its socket is really closed."""

    def __init__(self, server: web.Server, listener: Listener) -> None:
        loop = asyncio.get_running_loop()
        super().__init__(
            server,
            loop=loop,
            logger=_protocol_log,
            access_log=_protocol_log,
            auto_decompress=False,
            keepalive_timeout=listener.idle_timeout,
            max_line_size=listener.max_header_bytes,
            max_field_size=listener.max_header_bytes,
        )
        self._listener = listener
        self._head_bytes = 0
        self._looks_like_http = False
        self.closed: asyncio.Future[None] = loop.create_future()
        self.request_task: asyncio.Task[Any] | None = None
        self.over_limit = self.streaming = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._open_transport = cast(asyncio.Transport, transport)  # aiohttp drops its reference when closing begins
        limit = self._listener.max_connections
        self.over_limit = limit is not None and len(self._listener.connections) >= limit
        self._listener.connections.add(self)

    async def start(self) -> None:
        _track_current_task(self._listener.tasks)
        if not self.closed.done():
            await super().start()

    def data_received(self, data: bytes) -> None:
        self._looks_like_http = bool(_REQUEST_LINE.match(data))
        super().data_received(data)
        # aiohttp limits each header, but not their total size.
        awaiting_headers = self._waiter is not None and not self._waiter.done()
        self._head_bytes = self._head_bytes + len(data) if awaiting_headers else 0
        if self._head_bytes > _HEAD_LIMIT:
            self.abort()

    def connection_lost(self, exc: BaseException | None) -> None:
        super().connection_lost(exc)
        self._listener.connections.discard(self)
        if not self.closed.done():
            self.closed.set_result(None)
        if self.streaming and self.request_task is not None:
            self.request_task.cancel()

    def handle_error(
        self, request: web.BaseRequest, status: int = 500, exc: BaseException | None = None, message: str | None = None
    ) -> web.StreamResponse:
        """Respond to a parser error or a handler's exception without echoing the request."""
        if status >= 500:
            _log.error("request_failed", error=type(exc).__name__)
        super().handle_error(request, status, exc, message)  # raises if the response has already begun
        if isinstance(exc, BadHttpMethod) and self._looks_like_http:
            response = self._listener.unknown_method()
            response.force_close()
            return response
        return _plain_error(status)

    @property
    def is_idle(self) -> bool:
        return self.request_task is None or self.request_task.done()

    def close_if_idle(self) -> None:
        if self.is_idle:
            self.force_close()

    def force_close(self) -> None:
        if self.transport is not None and self.transport.is_closing():
            self.transport = None  # asyncio cannot abort a TLS transport that was closed twice
        super().force_close()

    def abort(self) -> None:
        with suppress(AttributeError):  # closed twice, once by the peer, so it is already shutting down
            self._open_transport.abort()


def _track_current_task(tasks: set[asyncio.Task[Any]]) -> asyncio.Task[Any]:
    task = cast("asyncio.Task[Any]", asyncio.current_task())
    tasks.add(task)
    task.add_done_callback(tasks.discard)
    return task


def _plain_error(status: int) -> web.Response:
    response = web.Response(status=status, text=HTTPStatus(status).phrase)
    response.force_close()
    return response


async def create_server(protocol: Callable[[], asyncio.Protocol], **options: Any) -> asyncio.Server:
    """Create a server like `loop.create_server`, but close it if its start is cancelled.

    `loop.create_server` itself leaks its listening socket if it is cancelled just before returning.
    """
    server: asyncio.Server = await asyncio.get_running_loop().create_server(protocol, start_serving=False, **options)
    try:
        await server.start_serving()
    except BaseException:
        server.close()
        raise
    return server
