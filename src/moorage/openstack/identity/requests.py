"""Authenticated requests to Keystone's Identity API v3.

The token is sent only to the login URL, redirects are not followed, and error messages never contain secrets.
"""

import ssl
from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final
from urllib.parse import quote, urlencode

from moorage.core import json as wire
from moorage.core.meta import JsonObject
from moorage.core.remote_errors import redact
from moorage.core.secret import SecretText
from moorage.core.urls import host_port
from moorage.http.client import Call, Servers
from moorage.http.errors import ConnectError, HttpError, ResponseTooLarge, TlsError

from .all_assignments import ASSIGNMENTS
from .errors import (
    IncompleteList,
    InvalidResponse,
    ListTooLong,
    NotConnected,
    NotFound,
    Unauthorized,
    Unreachable,
    Untrusted,
)
from .judging import CONTROL_PATH, content_of, crash_of, error_of, is_keystone_working, is_own_error, may_hide_crash
from .paging import Listing, items_in, list_queries
from .tokens import Login, Token, Tokens

TIMEOUT: Final = 20.0
"""Seconds per request."""
ASSIGNMENTS_RESPONSE_LIMIT: Final = 32 * 1024 * 1024
"""Keystone cannot page role assignments. Each takes about 420 bytes, so this admits 80,000 in one response."""


@dataclass(frozen=True, slots=True)
class Response:
    status: int
    headers: Mapping[str, str]
    body: Any


class Caller:
    """Sends requests to one Keystone as one user.

    `tokens` is the process-wide token cache. `counted` receives each request's method, or `login`.
    """

    _LOGIN_HEADERS: tuple[tuple[str, str], ...] = ()

    def __init__(
        self,
        http: Servers,
        login: Login,
        tokens: Tokens,
        counted: Callable[[str], None] = lambda _method: None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self._tls = tls
        self._http = http
        self._login = login
        self._tokens = tokens
        self._counted = counted
        self._password = login.password
        self.calls: Counter[str] = Counter()
        """Request counts by method. Logins count as `login`."""

    @property
    def url(self) -> str:
        """Keystone's URL, ending in `/v3`."""
        return self._login.url

    @property
    def is_rejected(self) -> bool:
        """Whether Keystone rejected the latest login, whichever caller sent it."""
        return self._tokens.is_rejected(self._login)

    async def own_roles(self) -> tuple[str, ...]:
        """Return the names of the token's roles, logging in if necessary."""
        return (await self._token()).roles

    async def own_role_ids(self) -> tuple[str, ...]:
        return (await self._token()).role_ids

    async def own_endpoints(self) -> frozenset[tuple[str, str, str]] | None:
        return (await self._token()).endpoints

    async def own_holder(self) -> JsonObject:
        return (await self._token()).holder

    async def pages(self, path: str, collection: str, query: Mapping[str, str]) -> list[JsonObject]:
        """Return every item of a list.

        Raises:
            IncompleteList: Keystone truncates the list and offers no way to read the rest.
        """
        queries = list_queries(path, query, lambda page: items_in(page, path, collection))
        try:
            query = next(queries)
            while True:
                query = queries.send(await self.call("GET", path, params=list(query.items())))
        except StopIteration as end:
            listing: Listing = end.value

        if listing.is_complete:
            return listing.items
        raise IncompleteList(
            f"GET {path}", "Keystone truncates this list; unset list_limit or raise max_db_limit in keystone.conf"
        )

    async def first_page(self, path: str, collection: str, query: Mapping[str, str]) -> list[JsonObject]:
        """Return the items of a single response. Keystone cannot page through a directory."""
        return items_in(await self.call("GET", path, params=list(query.items())), path, collection)

    async def call(
        self,
        method: str,
        path: str,
        *,
        params: list[tuple[str, str]] | None = None,
        body: JsonObject | None = None,
        subject: str = "",
    ) -> JsonObject:
        """Send a request, replacing a rejected token once. `subject` is a token to validate.

        Raises IdentityError if the request fails.
        """
        send = partial(self._send, method, path, params=params, body=body, subject=subject)
        token = await self._token()
        response = await send(token=token)
        if response.status == 401 or _is_token_orphaned(token, path, response):
            self._tokens.drop(self._login, token)
            token = await self._token()
            response = await send(token=token)

        if may_hide_crash(method, response.status, response.body):
            response = await send(token=token)
        if may_hide_crash(method, response.status, response.body):
            control = await self._send("GET", CONTROL_PATH, token=token)
            if is_keystone_working(control.status, control.body):
                raise crash_of(method, path, response.status)

        if _is_token_orphaned(token, path, response):
            raise Unauthorized(f"{method} {path}", "Keystone cannot find the administrator or project admin", 404)
        return content_of(method, path, response.status, response.body, (*self._secrets(token), subject))

    async def _send(
        self,
        method: str,
        path: str,
        *,
        token: Token | None = None,
        params: list[tuple[str, str]] | None = None,
        body: JsonObject | None = None,
        subject: str = "",
    ) -> Response:
        kind = method if token else "login"
        self.calls[kind] += 1
        self._counted(kind)

        target = f"{path}?{urlencode(params)}" if params else path
        headers = [("X-Auth-Token", token.text.reveal())] if token else [*self._LOGIN_HEADERS]
        if subject:
            # Without the second header, Keystone reports a token with access rules as unknown.
            headers += [("X-Subject-Token", subject), ("OpenStack-Identity-Access-Rules", "1")]
        call = Call(method, target, headers, None if body is None else wire.dumps(body), read_only=token is None)
        if path == ASSIGNMENTS:
            call = replace(call, response_limit=ASSIGNMENTS_RESPONSE_LIMIT)

        server = self._http.server(self._login.url, self._tls)
        try:
            response = await server.send(call, TIMEOUT)
        except ValueError as error:
            raise InvalidResponse(f"{method} {path}", str(error)) from None
        except TimeoutError:
            raise Unreachable(f"{method} {path}", "Keystone did not answer in time") from None
        except ResponseTooLarge as error:
            failure = ListTooLong if (method, error.status) == ("GET", 200) else InvalidResponse
            raise failure(f"{method} {path}", str(error), error.status) from None
        except HttpError as error:
            where = host_port(server.host, server.port)
            raise _failure_type(error)(f"{method} {path}", redact(_cause(error, where), self._secrets(token))) from None

        return Response(response.status, response.headers, wire.loads_or_none(response.body))

    async def own_token(self) -> SecretText:
        return (await self._token()).text

    async def confirm_login(self, since: datetime) -> None:
        """Log in, unless that has succeeded since this time. If it fails, other requests keep using the old token."""
        await self._tokens.get(self._login, self._log_in, since)

    async def recheck_login(self) -> None:
        """After a successful request, raise Unauthorized if the account has been locked or its password has expired."""
        await self._tokens.recheck(self._login, self._log_in)

    async def _token(self) -> Token:
        return await self._tokens.get(self._login, self._log_in)

    async def _log_in(self) -> Token:
        response = await self._send("POST", "/auth/tokens", body=self._credentials())
        request = "login at Keystone"
        if response.status >= 400:
            error = error_of(request, response.status, response.body, self._secrets(None))
            # Callers would take NotFound to mean that their object is gone.
            raise InvalidResponse(request, error.why, 404) if isinstance(error, NotFound) else error

        text = response.headers.get("x-subject-token")
        if response.status != 201 or not text:
            raise InvalidResponse(request, f"the response ({response.status}) contains no token", response.status)
        expires = _expiry(request, response.body)
        token = response.body["token"]
        return Token(
            SecretText(text),
            expires,
            _owner_ids(token),
            tuple(str(role.get("name")) for role in _items(token, "roles")),
            {name: token[name] for name in ("user", "project", "domain", "system") if name in token},
            tuple(str(role.get("id")) for role in _items(token, "roles")),
            _endpoints(token) if "catalog" in token else None,
        )

    def _credentials(self) -> JsonObject:
        login = self._login
        if login.is_application_credential:
            credential = {"id": login.user, "secret": self._password.reveal()}
            return {"auth": {"identity": {"methods": ["application_credential"], "application_credential": credential}}}
        user = {"name": login.user, "domain": {"name": login.user_domain}, "password": self._password.reveal()}
        scope: JsonObject = {"system": {"all": True}}
        if login.project is not None:
            scope = {"project": {"name": login.project, "domain": {"name": login.project_domain}}}
        return {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}, "scope": scope}}

    def _secrets(self, token: Token | None) -> tuple[str, ...]:
        return (self._password.reveal(), token.text.reveal() if token else "")


def quoted(id: str) -> str:
    """Encode an ID as one path segment. An ID of only dots is escaped to prevent path traversal."""
    return quote(id, safe="") if id.strip(".") else "%2E" * len(id)


def member(response: JsonObject, name: str, *required: str) -> JsonObject:
    """Return the object under `name`. Raises InvalidResponse unless it has the `required` string fields."""
    item = response.get(name)
    if not isinstance(item, dict) or not all(isinstance(item.get(key), str) for key in required):
        raise InvalidResponse(name, f"the response contains no {name}")
    return item


def _items(token_part: JsonObject, name: str) -> list[JsonObject]:
    return [item for item in token_part.get(name) or [] if isinstance(item, dict)]


def _endpoints(token: JsonObject) -> frozenset[tuple[str, str, str]]:
    return frozenset(
        (str(service.get("type")), str(endpoint.get("interface")), str(endpoint.get("region_id")))
        for service in _items(token, "catalog")
        for endpoint in _items(service, "endpoints")
    )


def _owner_ids(token: JsonObject) -> tuple[str, ...]:
    parts = (token.get("user"), token.get("project"))
    return tuple(str(part["id"]) for part in parts if isinstance(part, dict) and part.get("id"))


def _is_token_orphaned(token: Token, path: str, response: Response) -> bool:
    """Detect the 404 that Keystone returns for any request once the token's own user or project is deleted."""
    is_not_found = response.status == 404 and is_own_error(404, response.body)
    return is_not_found and any(id in str(response.body) and id not in path for id in token.grounds)


def _expiry(request: str, body: Any) -> datetime:
    try:
        end = datetime.fromisoformat(body["token"]["expires_at"])
        return end if end.tzinfo else end.replace(tzinfo=UTC)
    except KeyError, TypeError, ValueError, AttributeError:
        raise InvalidResponse(request, "the response does not say when the token expires") from None


def _failure_type(error: HttpError) -> type[Unreachable]:
    if isinstance(error, TlsError):
        return Untrusted
    return NotConnected if isinstance(error, ConnectError) else Unreachable


def _cause(error: HttpError, where: str) -> str:
    """Describe a transport error without the request's path and query."""
    if isinstance(error, ConnectError):
        return f"cannot connect to {where}: {error.reason}"
    return f"the connection broke ({error})"
