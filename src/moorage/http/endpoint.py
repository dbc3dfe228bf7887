"""An aiohttp session for one API server, without redirects, cookies, implicit retries or implicit proxies."""

import io
import math
import ssl
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from functools import partial
from types import TracebackType
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import aiohttp
from aiohttp.abc import AbstractResolver
from aiohttp.connector import Connection
from aiohttp.payload import TOO_LARGE_BYTES_BODY
from yarl import URL

from .connector import Connector, mark_used
from .errors import AIOHTTP_ERRORS, ConnectError, ResponseTooLarge, StaleConnection, translated
from .socks import SocksConnector

_DNS_TTL: Final = 5
_MAX_HEADER_BYTES: Final = 64 * 1024
_FAILURES: Final = (StaleConnection, *AIOHTTP_ERRORS)
_DISCONNECTS: Final = (aiohttp.ServerDisconnectedError, aiohttp.ClientOSError, ConnectionResetError)


class Response(NamedTuple):
    """A complete response. Header names are lowercase; the last value wins, but `set-cookie` has one per line."""

    status: int
    headers: Mapping[str, str]
    body: bytes

    @property
    def text(self) -> str:
        return self.body.decode("utf-8", "replace")


class Endpoint:
    """The connection pool for a base URL. Idle connections are kept for `keepalive` seconds."""

    def __init__(
        self,
        url: str,
        *,
        keepalive: float,
        resolver: AbstractResolver | None = None,
        proxy: str = "",
        socket_factory: aiohttp.SocketFactoryType | None = None,
    ) -> None:
        parts = urlsplit(url)
        authority = parts.netloc.rpartition("@")[2]
        self._base = f"{parts.scheme}://{authority}{parts.path.rstrip('/')}"
        socks = proxy.startswith("socks")
        self._proxy = proxy if proxy and not socks else None
        connector: Callable[..., Connector] = partial(SocksConnector, proxy) if socks else Connector
        self._connector = connector(
            limit=0,
            resolver=resolver,
            ttl_dns_cache=_DNS_TTL,
            keepalive_timeout=keepalive,
            happy_eyeballs_delay=None,
            socket_factory=socket_factory,
        )
        self._session = aiohttp.ClientSession(
            connector=self._connector,
            headers={"Host": authority},
            skip_auto_headers=("Accept-Encoding", "Content-Type"),
            cookie_jar=aiohttp.DummyCookieJar(),
            trust_env=False,
            request_class=_Request,
            max_field_size=_MAX_HEADER_BYTES,
        )

    def request(
        self,
        method: str,
        target: str,
        *,
        timeout: aiohttp.ClientTimeout,
        headers: Sequence[tuple[str, str]] = (),
        body: bytes | None = None,
        tls: ssl.SSLContext | None = None,
        server_name: str = "",
        fence: Callable[[], None] | None = None,
    ) -> AbstractAsyncContextManager[aiohttp.ClientResponse]:
        """Send one request. Entering the result returns the response once its headers have arrived.

        Args:
            target: the percent-encoded path and query, appended unchanged to the base URL.
            fence: called after connecting, just before sending. It raises to prevent the request.

        Raises:
            HttpError, TimeoutError: also for failures while the caller reads the body.
        """
        if self._session.closed:
            raise ConnectError("the client is closed")

        pending = self._session.request(
            method,
            URL(self._base + target, encoded=True),
            headers=headers,
            data=io.BytesIO(body) if body and len(body) > TOO_LARGE_BYTES_BODY else body,
            ssl=tls or True,
            server_hostname=server_name or None,
            proxy=self._proxy,
            timeout=timeout,
            allow_redirects=False,
            middlewares=(partial(_attempt, fence),),
        )
        return _Exchange(self, pending)

    def close_idle(self) -> None:
        """Close the pooled connections, so that the next request opens a new one."""
        self._connector.close_idle()

    async def aclose(self) -> None:
        await self._session.close()


class _Exchange:
    """Translates the errors of one request. It is a class because a generator costs more CPU time."""

    def __init__(self, endpoint: Endpoint, pending: AbstractAsyncContextManager[aiohttp.ClientResponse]) -> None:
        self._endpoint = endpoint
        self._pending = pending

    async def __aenter__(self) -> aiohttp.ClientResponse:
        try:
            return await self._pending.__aenter__()
        except _FAILURES as error:
            raise self._handle(error) from None

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._pending.__aexit__(kind, error, traceback)
        if isinstance(error, _FAILURES):
            raise self._handle(error) from None

    def _handle(self, error: BaseException) -> BaseException:
        if isinstance(error, StaleConnection | TimeoutError):
            self._endpoint.close_idle()  # the other idle connections are probably dead too
        return error if isinstance(error, StaleConnection) else translated(error)


def exact_timeout(total: float, connect: float) -> aiohttp.ClientTimeout:
    """Build a timeout that aiohttp does not round up, which could let a write outlast the leader's lease."""
    return aiohttp.ClientTimeout(total=total, connect=connect if connect < total else None, ceil_threshold=math.inf)


async def read_body(response: aiohttp.ClientResponse, limit: int | None = None) -> bytes:
    """Read the whole body. Raise ResponseTooLarge once it exceeds `limit` bytes after decompression."""
    body = bytearray()
    while chunk := await response.content.readany():
        body += chunk
        if limit is not None and len(body) > limit:
            raise ResponseTooLarge(limit, response.status)
    return bytes(body)


async def read_response(response: aiohttp.ClientResponse, limit: int | None = None) -> Response:
    """Read the headers, and the body as `read_body` does."""
    body = await read_body(response, limit)

    headers = {name.decode("latin-1").lower(): value.decode("latin-1") for name, value in response.raw_headers}
    if "set-cookie" in headers:
        headers["set-cookie"] = "\n".join(response.headers.getall("Set-Cookie"))
    return Response(response.status, headers, body)


class _Request(aiohttp.ClientRequest):
    """Runs between connecting and writing. aiohttp's tracing can too, but dispatches five signals per request."""

    fence: Callable[[], None] | None = None
    reused = False

    async def send(self, conn: Connection) -> aiohttp.ClientResponse:
        self.reused = mark_used(conn)
        if self.fence:
            self.fence()
        return await super().send(conn)


async def _attempt(
    fence: Callable[[], None] | None, request: aiohttp.ClientRequest, handler: aiohttp.ClientHandlerType
) -> aiohttp.ClientResponse:
    """Translate errors before aiohttp sees them. It would repeat any PUT or DELETE, and not all are idempotent."""
    assert isinstance(request, _Request)
    request.fence = fence
    try:
        return await handler(request)
    except _DISCONNECTS as error:
        if request.reused:
            raise StaleConnection("the server closed the connection") from None
        raise translated(error) from None
    except AIOHTTP_ERRORS as error:
        raise translated(error) from None
