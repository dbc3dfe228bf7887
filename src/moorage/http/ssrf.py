"""Fetch a user-supplied URL with SSRF protection.

Each address is checked when its socket is created, which defeats DNS rebinding. Every failure has the same message, so
users cannot probe the network; the details go to the operator's log. Redirects, proxies, cookies, credentials in URLs
and connection reuse are disabled.
"""

import asyncio
import errno
import socket
import ssl
import zlib
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import lru_cache, partial
from typing import Final

import aiohttp
import structlog
from aiohttp.abc import AbstractResolver
from yarl import URL

from moorage.core.addresses import Network, own_network, refusal
from moorage.core.backoff import parse_retry_after
from moorage.core.urls import without_user
from moorage.core.web_ports import port_refusal

from .connector import Connector
from .resolver import SystemResolver
from .tls import apply_policy, system_context

TIMEOUT: Final = 10.0
"""Seconds for the whole fetch, including DNS and TLS."""
_CHUNK: Final = 16384
_MAX_LOGGED: Final = 512
"""Maximum length of a logged reason, which may contain untrusted text."""
_HEADERS: Final = {"Accept-Encoding": "identity", "Accept": "*/*", "User-Agent": "moorage"}
_NOT_PERMITTED: Final = "its address is not public, and --allow-private-networks does not permit it"
_log = structlog.get_logger("moorage.fetch")


class FetchFailed(Exception):
    """A failed fetch. The message deliberately omits the cause."""

    def __init__(self, url: str) -> None:
        super().__init__(f"fetching {url} failed")


class UnusableRoots(ValueError):
    """A CA bundle contains no readable certificate."""


class _Refused(Exception):
    """A rejected URL or response. The reason is only logged."""


@dataclass(frozen=True, slots=True)
class Reply:
    status: int
    body: bytes = field(repr=False)
    retry_after: float | None = None


@dataclass(frozen=True, slots=True)
class Guard:
    """Fetches from public addresses and the `allowed` networks, within `time` seconds. Fetches share no state.

    An HTTPS server that one of the `declared` URLs names may also have a private address.
    """

    allowed: tuple[Network, ...] = ()
    resolver: AbstractResolver | None = None
    time: float = TIMEOUT
    declared: tuple[str, ...] = ()

    async def fetch(self, url: str, *, limit: int, roots: bytes | None = None) -> bytes:
        """GET a body of at most `limit` bytes after decompression. `roots` (PEM) replaces the system's CAs.

        Raises FetchFailed unless an allowed address returns 2xx within the limits, and UnusableRoots for invalid
        `roots`.
        """
        async with self._request(url, _context(roots)) as response:
            if not 200 <= response.status < 300:
                raise _Refused(f"the server returned {response.status}")
            return await _body(response, limit)

    async def send(
        self,
        url: str,
        *,
        limit: int,
        roots: bytes | None = None,
        form: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
        verify: bool = True,
    ) -> Reply:
        """Like `fetch`, but POST `form` if there is one, and accept any status. A `limit` of 0 skips the body.

        `verify` can be turned off only for a request that sends no form or headers, and reads only the status.
        """
        is_anonymous = form is None and not headers and not limit
        tls = _context(roots) if verify or not is_anonymous else False

        async with self._request(url, tls, form, headers) as response:
            retry_after = parse_retry_after(response.headers.get("Retry-After"), datetime.now(UTC))
            return Reply(response.status, await _body(response, limit) if limit else b"", retry_after)

    @asynccontextmanager
    async def _request(
        self,
        url: str,
        tls: ssl.SSLContext | bool,
        form: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        method = "GET" if form is None else "POST"
        try:
            async with (
                asyncio.timeout(self.time),
                self._session(tls, is_declared=self._declares(_target(url))) as session,
                session.request(method, _target(url), data=form, headers=headers, allow_redirects=False) as response,
            ):
                yield response
        except (aiohttp.ClientError, OSError, TimeoutError, ValueError, zlib.error, _Refused) as error:
            # A parser's error quotes the response, which may echo the credentials.
            may_leak = form is not None and not isinstance(error, OSError | _Refused)
            _log.warning(
                "fetch failed", url=without_user(url), why=type(error).__name__ if may_leak else _describe(error)
            )
            raise FetchFailed(without_user(url)) from None

    def _declares(self, target: URL) -> bool:
        servers = {(url.host, url.port) for url in (URL(item) for item in self.declared if not unusable(item))}
        return target.scheme == "https" and (target.host, target.port) in servers

    def _session(self, tls: ssl.SSLContext | bool, *, is_declared: bool) -> aiohttp.ClientSession:
        connector = Connector(
            resolver=self.resolver or SystemResolver(),
            ssl=tls,
            use_dns_cache=False,
            force_close=True,
            socket_factory=partial(self._socket, is_declared=is_declared),
        )
        return aiohttp.ClientSession(
            connector=connector,
            cookie_jar=aiohttp.DummyCookieJar(),
            trust_env=False,
            auto_decompress=False,
            timeout=aiohttp.ClientTimeout(total=self.time),
            headers=_HEADERS,
        )

    def api_socket(self, info: aiohttp.AddrInfoType) -> socket.socket:
        """A socket factory for API clients. Users see its error, so that does not reveal what a name resolves to."""
        try:
            return self._socket(info)
        except PermissionError as error:
            _log.warning("connection refused by policy", why=str(error))
            raise PermissionError(errno.EACCES, _NOT_PERMITTED) from None

    def _socket(self, info: aiohttp.AddrInfoType, *, is_declared: bool = False) -> socket.socket:
        """Check the address that aiohttp is about to connect to, and create its socket."""
        family, kind, protocol, _, address = info
        if family not in (socket.AF_INET, socket.AF_INET6):
            raise PermissionError(f"address family {family} is not allowed")

        allowed = self.allowed + (own_network(str(address[0])) if is_declared else ())
        if why := refusal(str(address[0]), int(address[1]), allowed):
            raise PermissionError(f"{address[0]} is not allowed: {why}")
        return socket.socket(family, kind, protocol)


def _context(roots: bytes | None) -> ssl.SSLContext:
    return system_context() if roots is None else trust(roots)


@lru_cache(maxsize=32)
def trust(roots: bytes) -> ssl.SSLContext:
    """Return a shared context that trusts only these certificates, like the sidecar's curl. Raises UnusableRoots."""
    try:
        # Unlike client_context, this never falls back to the system's CAs.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=roots.decode("ascii"))
    except (ssl.SSLError, ValueError) as error:
        raise UnusableRoots("no certificate can be read") from error
    return apply_policy(context)


def unusable(url: str) -> str:
    """Return the reason why a URL can never be fetched, or an empty string."""
    try:
        target = URL(url)
        port = target.port
    except ValueError:
        return "is not a URL"
    if target.scheme not in ("http", "https") or not target.host or port is None:
        return "is not an http or https URL"
    if target.user is not None or target.password is not None:
        return "must not hold user information"
    return port_refusal(port)


def _target(url: str) -> URL:
    if why := unusable(url):
        raise _Refused(f"the URL {why}")
    return URL(url)


async def _body(response: aiohttp.ClientResponse, limit: int) -> bytes:
    """Read at most `limit` bytes, decompressing if the server ignored `Accept-Encoding: identity`."""
    coding = response.headers.get("Content-Encoding", "identity").strip().lower()
    if coding not in ("identity", "", "gzip", "x-gzip", "deflate"):
        raise _Refused("its content coding is not known")
    inflate = zlib.decompressobj(wbits=47) if coding not in ("identity", "") else None
    found = bytearray()
    async for chunk in response.content.iter_chunked(_CHUNK):
        found += inflate.decompress(chunk, limit + 1 - len(found)) if inflate else chunk
        if len(found) > limit:
            raise _Refused(f"it has more than {limit} bytes")
    if inflate and not inflate.eof:
        raise _Refused("its compressed body ends too early")
    return bytes(found)


def _describe(error: BaseException) -> str:
    """Describe an error and its causes, including each address that was tried."""
    text = "; ".join(dict.fromkeys(filter(None, _parts(error)))) or type(error).__name__
    return " ".join(text.split())[:_MAX_LOGGED]


def _parts(error: BaseException) -> Iterable[str]:
    if isinstance(error, BaseExceptionGroup):
        for item in error.exceptions:
            yield from _parts(item)
        return
    yield str(error)
    if error.__cause__ is not None:
        yield from _parts(error.__cause__)
