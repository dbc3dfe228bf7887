"""Send requests to a Pocket-ID server, and raise its errors.

Credentials are sent only to the server's URL, and redirects are not followed. Responses are limited in both encoded and
decoded size. Error messages never contain secrets or submitted values.
"""

import asyncio
import base64
import ssl
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from functools import lru_cache
from http.cookies import CookieError, SimpleCookie
from typing import Any, Final, Literal
from urllib.parse import quote, urlencode

from moorage.core import json as wire
from moorage.core.backoff import parse_retry_after
from moorage.core.remote_errors import redact
from moorage.core.secret import SecretText
from moorage.core.urls import host_port, is_http_url
from moorage.http import client as calls
from moorage.http.errors import ConnectError, HttpError, ResponseTooLarge, TlsError
from moorage.http.ssrf import UnusableRoots, trust

from .errors import ECHO_LENGTH, InvalidResponse, NotFound, ServerFailed, TooLarge, Unreachable, error_of
from .json_size import MAX_DECODED_SIZE, decoded_size
from .version import Version

_FORM: Final = "application/x-www-form-urlencoded"
TIMEOUT: Final = 30.0
"""Seconds per request. A write with a logo waits up to 15 s for the server to download it."""

type Params = list[tuple[str, str]]
Result = Literal["success", "not_found", "error"]
type Observer = Callable[[str, Result, float], None]
"""Receives each request's operation, result and duration in seconds."""


@dataclass(frozen=True, slots=True)
class ClientCredentials:
    """A confidential client that holds scopes of the built-in API."""

    id: str
    secret: SecretText


@dataclass(frozen=True, slots=True)
class Server:
    """A Pocket-ID's URL (without `/api`), and an API key or a client. Without a `version`, the server is asked.

    Certificates are always verified. `ca` (PEM) replaces the system's CAs. `any_name` skips the host name check, for
    when `ca` is the server's own certificate.
    """

    url: str
    credential: SecretText | ClientCredentials
    ca: bytes | None = field(default=None, repr=False)
    any_name: bool = False
    version: Version | None = None


@dataclass(frozen=True, slots=True)
class Authorization:
    """A request header whose value is `prefix` followed by a secret."""

    header: str
    secret: SecretText
    prefix: str = ""

    @classmethod
    def bearer(cls, token: SecretText) -> Authorization:
        return cls("Authorization", token, "Bearer ")


@dataclass(frozen=True, slots=True)
class Call:
    """One request.

    Args:
        shown: replaces a secret path in messages.
        session: a user's session, which is sent instead of the server's credential.
        is_form: whether the body is sent as a form instead of JSON.
        read_only: whether it changes no object, although its method could.
    """

    operation: str
    method: str
    path: str
    params: Params | None = None
    body: Any = field(default=None, repr=False)
    shown: str = ""
    session: Authorization | None = None
    is_form: bool = False
    read_only: bool = False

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


class Transport:
    """Sends requests exactly as given. It is cheap to create, because `http` owns the connections."""

    def __init__(self, http: calls.Calls, server: Server, observer: Observer) -> None:
        self._http = http
        self._server = server
        self._observer = observer
        self.calls: Counter[str] = Counter()
        """Request counts by operation."""
        self.date: datetime | None = None
        """The server's time from its latest Date header, or None before the first response."""

    @property
    def url(self) -> str:
        """The server's URL, without a trailing slash."""
        return self._server.url.rstrip("/")

    async def _attempt(self, call: Call, authorization: Authorization | None) -> RestResponse:
        self.calls[call.operation] += 1
        clock = asyncio.get_running_loop().time
        begun = clock()
        result: Result = "error"
        try:
            response = await self._send(call, authorization)
            self._raise_for_status(call, authorization, response)
            result = "success"
            return response
        except NotFound:
            result = "not_found"
            raise
        finally:
            self._observer(call.operation, result, clock() - begun)

    def _raise_for_status(self, call: Call, authorization: Authorization | None, response: RestResponse) -> None:
        if response.status >= 400:
            wait = parse_retry_after(response.headers.get("retry-after"), datetime.now(UTC)) or 0.0
            hidden = _hidden(call, authorization)
            raise error_of(call.request, response.status, response.body, hidden=hidden, retry_after=wait)
        if response.status >= 300:
            raise InvalidResponse(
                call.request, f"the server responded with a redirect ({response.status})", response.status
            )
        if response.status != 204 and response.body is None:
            raise InvalidResponse(call.request, f"the response ({response.status}) is not JSON", response.status)

    async def _send(self, call: Call, authorization: Authorization | None) -> RestResponse:
        server = self._http_server(call)
        try:
            response = await server.send(_request(call, authorization), TIMEOUT)
        except TimeoutError:
            raise Unreachable(call.request, "Pocket-ID did not answer in time") from None
        except ResponseTooLarge as error:
            raise TooLarge(call.request, str(error), error.status) from None
        except HttpError as error:
            where = host_port(server.host, server.port)
            raise Unreachable(call.request, redact(_cause(error, where), _hidden(call, authorization))) from None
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


def _request(call: Call, authorization: Authorization | None) -> calls.Call:
    # The path is left unchanged, since encoding it again would alter IDs.
    target = f"{call.path}?{urlencode(call.params)}" if call.params else call.path
    headers = _headers(authorization)

    if call.is_form:
        form = urlencode(call.body).encode()
        return calls.Call(call.method, target, headers, form, call.read_only, content_type=_FORM)
    return calls.Call(
        call.method, target, headers, None if call.body is None else wire.dumps(call.body), call.read_only
    )


def _headers(authorization: Authorization | None) -> tuple[tuple[str, str], ...]:
    if authorization is None:
        return ()

    if not _sendable(authorization.secret.reveal()):
        raise InvalidResponse(
            "API key of the Pocket-ID",
            "it is empty or contains characters that are invalid in a header, such as a line end;"
            " store only the key in the instance's Secret",
        )
    return ((authorization.header, authorization.prefix + authorization.secret.reveal()),)


def _hidden(call: Call, authorization: Authorization | None) -> set[str]:
    """Return the values to redact: the key or session, and all longer strings in the request."""
    hidden = {text for text in _texts(call.body) if len(text) >= ECHO_LENGTH}
    return hidden if authorization is None else {authorization.secret.reveal(), *hidden}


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
