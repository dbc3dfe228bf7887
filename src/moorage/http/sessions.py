"""The outgoing HTTP clients of a process. They share one resolver and use neither proxies nor cookies."""

import ssl
from collections.abc import Callable
from contextlib import AsyncExitStack
from types import SimpleNamespace, TracebackType
from typing import Self

import aiohttp
from aiohttp.abc import AbstractResolver
from aiohttp.helpers import is_ip_address

from moorage.core.addresses import Network

from .client import SAFE_METHODS, Calls, Servers
from .connector import Connector
from .ssrf import Guard
from .tls import system_context

TIMEOUT = aiohttp.ClientTimeout(total=30.0, sock_connect=5.0)


def session(
    *,
    resolver: AbstractResolver | None = None,
    tls: ssl.SSLContext | None = None,
    timeout: aiohttp.ClientTimeout = TIMEOUT,
    fence: Callable[[], None] | None = None,
) -> aiohttp.ClientSession:
    """Create a session, by default with the system's resolver and CAs.

    `fence` is called just before each write is sent, and raises once leadership is lost.
    """
    connector = Connector(limit=0, limit_per_host=32, resolver=resolver, ssl=tls or system_context(), ttl_dns_cache=5)
    return aiohttp.ClientSession(
        connector=connector,
        timeout=timeout,
        cookie_jar=aiohttp.DummyCookieJar(),
        trust_env=False,
        trace_configs=[_fencing(fence)] if fence else [],
    )


def _fencing(fence: Callable[[], None]) -> aiohttp.TraceConfig:
    async def before(
        _: aiohttp.ClientSession, __: SimpleNamespace, request: aiohttp.TraceRequestHeadersSentParams
    ) -> None:
        if request.method not in SAFE_METHODS:
            fence()

    tracing = aiohttp.TraceConfig()
    tracing.on_request_headers_sent.append(before)
    return tracing


class Sessions:
    """Provides aiohttp sessions by purpose, the API clients (`calls`) and SSRF-protected fetches.

    `allowed` lists the non-public networks that `fetch`, `send` and the API clients for user-supplied URLs (`guarded`)
    may reach. A command passes its own `guarded`, and the `declared` URLs of `Guard`.
    """

    def __init__(
        self,
        *,
        resolver: AbstractResolver | None = None,
        fence: Callable[[], None] | None = None,
        allowed: tuple[Network, ...] = (),
        guarded: Servers | None = None,
        declared: tuple[str, ...] = (),
    ) -> None:
        self._resolver = resolver
        self._fence = fence
        self._guard = Guard(allowed, resolver, declared=declared)
        self.send = self._guard.send
        self.calls = Calls(resolver=resolver, fence=fence)
        self._guarded = Calls(resolver=resolver, fence=fence, socket_factory=self._guard.api_socket)
        self.guarded: Servers = guarded or self._guarded
        self._sessions: dict[tuple[str, ssl.SSLContext | None], aiohttp.ClientSession] = {}

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: type[BaseException] | BaseException | TracebackType | None) -> None:
        await self.close()

    def get(self, purpose: str, *, tls: ssl.SSLContext | None = None) -> aiohttp.ClientSession:
        """Return the session for a purpose, such as `workloads`, creating it on first use."""
        found = self._sessions.get((purpose, tls))
        if found is None or found.closed:
            found = self._sessions[purpose, tls] = session(resolver=self._resolver, tls=tls, fence=self._fence)
        return found

    async def fetch(self, url: str, *, limit: int, roots: bytes | None = None) -> bytes:
        """Fetch a user-supplied URL. See `Guard.fetch`."""
        return await self._guard.fetch(url, limit=limit, roots=roots)

    async def address(self, host: str) -> str:
        """Resolve a name with the custom resolver. Return "" without one, for an IP address, or on failure."""
        if self._resolver is None or not host or is_ip_address(host):
            return ""
        try:
            return str((await self._resolver.resolve(host))[0]["host"])
        except OSError, IndexError:
            return ""

    async def close(self) -> None:
        async with AsyncExitStack() as stack:  # closes the rest even if this task is cancelled
            stack.push_async_callback(self._guarded.close)
            stack.push_async_callback(self.calls.close)
            while self._sessions:
                stack.push_async_callback(self._sessions.popitem()[1].close)
