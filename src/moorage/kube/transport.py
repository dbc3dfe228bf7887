"""Send Kubernetes API requests with credentials, timeouts and retries.

A request is retried if the server asks for it (Retry-After on 429 and 5xx), if it was never sent, or if it is
idempotent and its connection broke. Rate limiting is left to the server's priority and fairness.
"""

import asyncio
import math
import random
import re
import ssl
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache
from types import MappingProxyType
from typing import Any, NamedTuple
from urllib.parse import quote, urlencode, urlsplit

import aiohttp

from moorage import __version__
from moorage.core import json as wire
from moorage.core.backoff import Backoff, parse_retry_after
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.http.endpoint import Endpoint, exact_timeout, read_body
from moorage.http.errors import ConnectError, HttpError, TlsError

from .config import Connection
from .credentials import Credential
from .errors import ApiError, ConnectionFailed, TooManyRequests, Unauthorized, error_of

Observer = Callable[[str, int], None]
"""Called with each attempt's method and status code (0 for no response)."""

TRANSPORT_ERRORS = (HttpError, TimeoutError, ConnectionError)
_KEEPALIVE = 90.0
_WARNING = re.compile(r'299 \S+ "((?:[^"\\]|\\.)*)"')
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


class Request(NamedTuple):
    """One API request.

    `resource` labels it in counters, as in `secrets/status`. If `idempotent` is None, the method decides.
    `expect` names a field that a Kubernetes API server's response always has.
    """

    method: str
    path: str
    resource: str = ""
    query: Mapping[str, str] = MappingProxyType({})
    body: JsonObject | list[Any] | None = None
    content_type: str = "application/json"
    accept: str = "application/json"
    idempotent: bool | None = None
    expect: str = ""

    @property
    def repeatable(self) -> bool:
        return self.method in ("GET", "HEAD", "PUT") if self.idempotent is None else self.idempotent


_RETRY_BACKOFF = Backoff(base=0.1, cap=2.0)


@dataclass(frozen=True, slots=True)
class Limits:
    """Per-request limits, in seconds. `attempts` bounds connection failures; `server_retries` bounds Retry-After."""

    timeout: float = 60.0
    connect: float = 10.0
    attempts: int = 4
    server_retries: int = 10
    longest_wait: float = 60.0
    backoff: Backoff = _RETRY_BACKOFF


@dataclass(frozen=True, slots=True)
class Fence:
    """Restricts writes to the leader. `check` raises once leadership is lost.

    `left` returns the seconds until another leader may write. No attempt lasts longer than that.
    """

    check: Callable[[], None] = lambda: None
    left: Callable[[], float] = lambda: math.inf


UNFENCED = Fence()


class Transport:
    """The connection pool to one API server."""

    def __init__(self, connection: Connection, limits: Limits | None = None) -> None:
        self.connection = connection
        self.limits = limits or Limits()
        self.observers: list[Observer] = []
        self.warning_observers: list[Callable[[str], None]] = []
        self._secure = urlsplit(connection.server).scheme != "http"
        self._headers = [_header(*pair) for pair in (("User-Agent", f"moorage/{__version__}"), *connection.headers)]
        self._endpoint: Endpoint | None = None
        self._tls: tuple[str, ssl.SSLContext] | None = None

    async def open(self) -> None:
        self._endpoint = Endpoint(self.connection.server, keepalive=_KEEPALIVE, proxy=self.connection.proxy.reveal())

    async def close(self) -> None:
        if self._endpoint is not None:
            endpoint = self._endpoint
            self._endpoint = None
            await endpoint.aclose()

    def close_idle(self) -> None:
        if self._endpoint is not None:
            self._endpoint.close_idle()

    async def json(self, request: Request, fence: Fence = UNFENCED) -> Any:
        """Return the decoded response, or None if it is empty. Raises ApiError or ConnectionFailed."""
        text = await self._text(request, fence)
        try:
            response = wire.loads(text) if text else None
        except ValueError as error:
            raise ConnectionFailed(self.connection.server, "the response is not JSON") from error

        if request.expect and not (isinstance(response, dict) and request.expect in response):
            why = "the response is not that of a Kubernetes API server"
            raise ConnectionFailed(self.connection.server, why, "Check the server's address in the kubeconfig")
        return response

    async def _text(self, request: Request, fence: Fence) -> str:
        failures = retries = 0
        renewed = False
        while True:
            try:
                return await self._attempt(request, fence)
            except Unauthorized:
                if renewed or not self.connection.credentials.refused():
                    raise
                renewed = True
            except _RetryAfter as wait:
                retries += 1
                if retries > self.limits.server_retries or wait.seconds > self.limits.longest_wait:
                    raise wait.error from None
                await asyncio.sleep(wait.seconds)
            except TRANSPORT_ERRORS as error:
                failures += 1
                if failures >= self.limits.attempts or not _may_retry(request, error):
                    fix = "Is the server running, and is it the one that the kubeconfig names?"
                    raise ConnectionFailed(self.connection.server, _reason(error), fix) from error
                await asyncio.sleep(self.limits.backoff.delay(failures - 1, random.random()))  # noqa: S311

            fence.check()

    async def _attempt(self, request: Request, fence: Fence) -> str:
        credential = await self.connection.credentials.current()
        timeout = exact_timeout(max(0.001, min(self.limits.timeout, fence.left())), self.limits.connect)

        status = 0
        try:
            async with self._send(request, credential, timeout, encoding="gzip") as response:
                text = (await read_body(response)).decode("utf-8", "replace")
            status = response.status
        finally:
            self._observe(request.method, status)

        for observe in self.warning_observers:
            for quoted in _WARNING.findall(", ".join(response.headers.getall("Warning", ()))):
                observe(re.sub(r"\\(.)", r"\1", quoted))

        if status < 300:
            return text
        if status < 400:
            raise ConnectionFailed(self.connection.server, "it redirects the request, which an API server never does")

        error = error_of(status, _decoded(text))
        seconds = _retry_delay(response, error)
        raise error if seconds is None else _RetryAfter(error, seconds)

    @asynccontextmanager
    async def stream(self, request: Request, idle_timeout: float | None) -> AsyncIterator[aiohttp.StreamReader]:
        """Open a watch or a log, without retries, and yield its body.

        Raises:
            ApiError: the server rejected the request.
            HttpError, TimeoutError: the connection failed, or was silent for `idle_timeout` seconds.
        """
        credential = await self.connection.credentials.current()
        timeout = aiohttp.ClientTimeout(total=None, connect=self.limits.connect, sock_read=idle_timeout)
        async with AsyncExitStack() as stack:
            status = 0
            try:
                response = await stack.enter_async_context(self._send(request, credential, timeout))
                status = response.status
            finally:
                self._observe(request.method, status)
            if status >= 400:
                raise await self._stream_error(response)
            yield response.content

    async def _stream_error(self, response: aiohttp.ClientResponse) -> ApiError:
        if response.status == 401:
            self.connection.credentials.refused()
        try:
            async with asyncio.timeout(self.limits.timeout):
                return error_of(response.status, wire.loads(await response.read()))
        except ValueError, aiohttp.ClientError, TimeoutError:
            return error_of(response.status, "")

    def _send(
        self,
        request: Request,
        credential: Credential,
        timeout: aiohttp.ClientTimeout,
        *,
        encoding: str = "identity",
    ) -> AbstractAsyncContextManager[aiohttp.ClientResponse]:
        if self._endpoint is None:
            raise ConnectionFailed(self.connection.server, "the client is closed")
        path = quote(request.path, safe="/%:@!$&'()*+,;=~")
        headers = [*self._headers, ("Accept", request.accept), ("Accept-Encoding", encoding)]
        if credential.authorization:
            headers.append(_header("Authorization", credential.authorization.reveal()))
        if request.body is not None:
            headers.append(("Content-Type", request.content_type))
        return self._endpoint.request(
            request.method,
            f"{path}?{_encoded(tuple(request.query.items()))}" if request.query else path,
            headers=headers,
            body=None if request.body is None else wire.dumps(request.body),
            tls=self._context(credential),
            server_name=self.connection.tls.server_name,
            timeout=timeout,
        )

    def _observe(self, method: str, status: int) -> None:
        for observe in self.observers:
            observe(method, status)

    def _context(self, credential: Credential) -> ssl.SSLContext | None:
        if not self._secure:
            return None
        if self._tls is None or self._tls[0] != credential.certificate:
            context = self.connection.tls.context(credential.certificate, credential.key)
            self._tls = (credential.certificate, context)
        return self._tls[1]


@lru_cache(maxsize=16)
def _encoded(query: tuple[tuple[str, str], ...]) -> str:
    """Encode a query. It is cached because nearly all writes have the same one."""
    return urlencode(query)


def _header(name: str, value: str) -> tuple[str, str]:
    if _CONTROL.search(value):
        raise InputError(name, "contains a line break or another control character", "Fix the kubeconfig")
    return name, value


class _RetryAfter(Exception):
    """The server asked for a retry. This never leaves the transport."""

    def __init__(self, error: ApiError, seconds: float) -> None:
        super().__init__()
        self.error = error
        self.seconds = seconds


def _retry_delay(response: aiohttp.ClientResponse, error: ApiError) -> float | None:
    """Return the delay in seconds that the server requested, if any."""
    if response.status != 429 and response.status < 500:
        return None
    header = parse_retry_after(response.headers.get("retry-after"), datetime.now(UTC))
    if header is None and isinstance(error, TooManyRequests):
        return error.retry_after
    return header


def _may_retry(request: Request, error: BaseException) -> bool:
    """Retry if nothing was sent or the request is idempotent, but never after a TLS failure."""
    if isinstance(error, TlsError):
        return False
    return request.repeatable or isinstance(error, ConnectError)


def _reason(error: BaseException) -> str:
    return "no response in time" if isinstance(error, TimeoutError) else str(error) or type(error).__name__


def _decoded(text: str) -> Any:
    try:
        return wire.loads(text)
    except ValueError:
        return text
