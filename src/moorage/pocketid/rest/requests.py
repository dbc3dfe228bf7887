"""Authenticated requests to a Pocket-ID server.

The API key is sent only to the server's URL, and redirects are not followed. Responses are limited in both encoded and
decoded size. Error messages never contain secrets or submitted values.
"""

import asyncio
import base64
import os
import ssl
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from functools import cached_property, lru_cache
from http.cookies import CookieError, SimpleCookie
from typing import Any, Final, Literal
from urllib.parse import quote, urlencode

from moorage.core import json as wire
from moorage.core.backoff import parse_retry_after
from moorage.core.digest import concealed_digest
from moorage.core.remote_errors import redact
from moorage.core.secret import SecretText
from moorage.core.urls import host_port, is_http_url
from moorage.http import client as calls
from moorage.http.errors import ConnectError, HttpError, ResponseTooLarge, TlsError
from moorage.http.ssrf import UnusableRoots, trust

from .errors import ECHO_LENGTH, InvalidResponse, NotFound, ServerFailed, TooLarge, Unauthorized, Unreachable, error_of
from .json_size import MAX_DECODED_SIZE, decoded_size
from .memory_budget import MemoryBudget, ServerUsage

_DIGEST_KEY: Final = os.urandom(32)
TIMEOUT: Final = 30.0
"""Seconds per request. A write with a logo waits up to 15 s for the server to download it."""
FIRST_USE: Final = 0.2
"""Seconds before retrying a rejected key. A static key's first use creates its user, and concurrent requests fail."""

type Params = list[tuple[str, str]]
Result = Literal["success", "not_found", "error"]
type Observer = Callable[[str, Result, float], None]
"""Receives each request's operation, result and duration in seconds."""


@dataclass(frozen=True, slots=True)
class Server:
    """A Pocket-ID's URL (without `/api`) and API key.

    Certificates are always verified. `ca` (PEM) replaces the system's CAs. `any_name` skips the host name check, for
    when `ca` is the server's own certificate.
    """

    url: str
    api_key: SecretText
    ca: bytes | None = field(default=None, repr=False)
    any_name: bool = False


@dataclass(frozen=True, slots=True)
class Call:
    """One request. `shown` replaces a secret path in messages; `session` is sent instead of the API key."""

    operation: str
    method: str
    path: str
    params: Params | None = None
    body: Any = field(default=None, repr=False)
    shown: str = ""
    session: SecretText | None = None

    @property
    def request(self) -> str:
        """The method and path, safe for messages."""
        return f"{self.method} {self.shown or self.path}"


@dataclass(frozen=True, slots=True)
class RestResponse:
    """A response with lowercase header names. `body` is None unless it is JSON; `weight` is its memory use in bytes."""

    status: int
    headers: Mapping[str, str] = field(repr=False)
    body: Any = field(repr=False)
    weight: int = 0

    @property
    def cookies(self) -> Mapping[str, str]:
        """The cookies that the response sets, skipping malformed ones."""
        found: dict[str, str] = {}
        for text in self.headers.get("set-cookie", "").split("\n"):
            try:
                found |= {name: morsel.value for name, morsel in SimpleCookie(text).items()}
            except CookieError:
                continue
        return found


class Caller:
    """Sends requests with one API key. It is cheap to create, because `http` owns the connections.

    `scale` tracks the memory used by this server's lists. Without it, usage is not shared with other callers.
    """

    def __init__(
        self,
        http: calls.Calls,
        server: Server,
        observer: Observer = lambda _operation, _result, _seconds: None,
        scale: ServerUsage | None = None,
    ) -> None:
        self._http = http
        self._server = server
        self._observer = observer
        self.scale = MemoryBudget().of(server.url) if scale is None else scale
        self._accepted = False
        self.calls: Counter[str] = Counter()
        """Request counts by operation."""
        self.date: datetime | None = None
        """The server's time from its latest Date header, or None before the first response."""

    @property
    def url(self) -> str:
        """The server's URL, without a trailing slash."""
        return self._server.url.rstrip("/")

    @cached_property
    def reader(self) -> str:
        """A digest that identifies the API key. It differs between processes."""
        return concealed_digest(self._server.api_key.reveal(), _DIGEST_KEY)

    async def request_json(self, call: Call) -> Any:
        """Send a request and return its decoded JSON, or None for an empty body. Raises PocketIDError."""
        return (await self.request(call)).body

    async def request(self, call: Call) -> RestResponse:
        """Send a request and return the whole response. Raises PocketIDError."""
        try:
            response = await self._attempt(call)
        except Unauthorized:
            if self._accepted or call.session is not None:
                raise
            await asyncio.sleep(FIRST_USE)
            response = await self._attempt(call)
        self._accepted = True
        return response

    async def _attempt(self, call: Call) -> RestResponse:
        self.calls[call.operation] += 1
        clock = asyncio.get_running_loop().time
        begun = clock()
        result: Result = "error"
        try:
            response = await self._send(call)
            self._raise_for_status(call, response)
            result = "success"
            return response
        except NotFound:
            result = "not_found"
            raise
        finally:
            self._observer(call.operation, result, clock() - begun)

    def _raise_for_status(self, call: Call, response: RestResponse) -> None:
        if response.status >= 400:
            wait = parse_retry_after(response.headers.get("retry-after"), datetime.now(UTC)) or 0.0
            raise error_of(call.request, response.status, response.body, hidden=self._hidden(call), retry_after=wait)
        if response.status >= 300:
            raise InvalidResponse(
                call.request, f"the server responded with a redirect ({response.status})", response.status
            )
        if response.status != 204 and response.body is None:
            raise InvalidResponse(call.request, f"the response ({response.status}) is not JSON", response.status)

    async def _send(self, call: Call) -> RestResponse:
        server = self._http_server(call)
        try:
            response = await server.send(self._request(call), TIMEOUT)
        except TimeoutError:
            raise Unreachable(call.request, "Pocket-ID did not answer in time") from None
        except ResponseTooLarge as error:
            raise TooLarge(call.request, str(error), error.status) from None
        except HttpError as error:
            where = host_port(server.host, server.port)
            raise Unreachable(call.request, redact(_cause(error, where), self._hidden(call))) from None
        self.date = _parse_date(response.headers.get("date") or "") or self.date
        weight = decoded_size(response.body)
        if weight > MAX_DECODED_SIZE:
            raise TooLarge(
                call.request,
                f"the response would take more than {MAX_DECODED_SIZE >> 20} MiB of memory",
                response.status,
            )
        return RestResponse(response.status, response.headers, wire.loads_or_none(response.body), weight)

    def _http_server(self, call: Call) -> calls.Server:
        if not is_http_url(self.url):
            raise InvalidResponse(call.request, "the server's address is not an http or https URL")
        ca = self._server.ca
        return self._http.server(self.url, None if ca is None else _trusted(ca, self._server.any_name))

    def _request(self, call: Call) -> calls.Call:
        # The path is left unchanged, since encoding it again would alter IDs.
        target = f"{call.path}?{urlencode(call.params)}" if call.params else call.path
        return calls.Call(
            call.method, target, self._headers(call), None if call.body is None else wire.dumps(call.body)
        )

    def _headers(self, call: Call) -> tuple[tuple[str, str], ...]:
        if not _sendable(self._server.api_key.reveal()):
            raise InvalidResponse(
                "API key of the Pocket-ID",
                "it is empty or contains characters that are invalid in a header, such as a line end;"
                " store only the key in the instance's Secret",
            )
        if call.session is not None:
            return (("Authorization", f"Bearer {call.session.reveal()}"),)
        return (("X-API-Key", self._server.api_key.reveal()),)

    def _hidden(self, call: Call) -> set[str]:
        """Return the values to redact: the key, the session and all longer strings in the request."""
        secrets = {self._server.api_key.reveal(), call.session.reveal() if call.session else ""}
        return secrets | {text for text in _texts(call.body) if len(text) >= ECHO_LENGTH}


async def repeated(waits: tuple[float, ...], attempt: Callable[[], Any]) -> Any:
    """Run an idempotent write, retrying server errors after each of the `waits`."""
    for wait in waits:
        try:
            return await attempt()
        except ServerFailed:
            await asyncio.sleep(wait)
    return await attempt()


def quoted(id: str) -> str:
    """Encode an ID as one path segment: a URL as `~` plus base64url, and dots escaped to prevent path traversal."""
    if "/" in id or id.startswith("https://"):
        return "~" + base64.urlsafe_b64encode(id.encode()).decode().rstrip("=")
    return quote(id, safe="") if id.strip(".") else "%2E" * len(id)


@lru_cache(maxsize=16)
def _parse_date(text: str) -> datetime | None:
    """Parse an HTTP date. It is cached because responses within one second share it."""
    try:
        moment = parsedate_to_datetime(text)
    except ValueError, OverflowError:
        return None
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


@lru_cache(maxsize=64)
def _sendable(key: str) -> bool:
    return bool(key) and key.isascii() and key.isprintable()


@lru_cache(maxsize=64)
def _trusted(ca: bytes, any_name: bool) -> ssl.SSLContext:
    """Build one context per bundle, because connections are pooled by context."""
    try:
        context = trust(ca)
        context.check_hostname = not any_name
        return context
    except UnusableRoots:
        raise InvalidResponse("CA bundle of the Pocket-ID", "it contains no readable certificate") from None


def _texts(body: Any) -> Iterator[str]:
    match body:
        case str():
            yield body
        case dict():
            for value in body.values():
                yield from _texts(value)
        case list():
            for value in body:
                yield from _texts(value)


def _cause(error: HttpError, where: str) -> str:
    """Describe a transport error without the request's path and query."""
    if isinstance(error, TlsError):
        return f"the certificate of {where} is not trusted"
    if isinstance(error, ConnectError):
        return f"cannot connect to {where}: {error.reason}"
    return f"the connection broke ({error})"
