"""Immutable requests, responses and handler context, independent of any resource type."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from .access import Principal
from .model import Store, User
from .parsing import decoded

if TYPE_CHECKING:
    from .fake import Fake

API_HEADERS = {"Cache-Control": "private, no-store"}


@dataclass(frozen=True)
class Request:
    """A request; `query` keeps the last value of each name."""

    method: str
    path: str
    query: Mapping[str, str]
    headers: Mapping[str, str]
    body: bytes

    @property
    def content_type(self) -> str | None:
        return self.headers.get("content-type")

    @property
    def bearer(self) -> str:
        """The token of the Authorization header, by whatever scheme."""
        return self.headers.get("authorization", "").partition(" ")[2]

    @property
    def cookies(self) -> dict[str, str]:
        return dict(part.strip().partition("=")[::2] for part in self.headers.get("cookie", "").split(";"))


@dataclass(frozen=True)
class Response:
    """A response. Any body other than bytes or None is sent as JSON."""

    status: int = 200
    body: Any = None
    headers: Mapping[str, str] = field(default_factory=dict)

    @property
    def content(self) -> bytes:
        if self.body is None or isinstance(self.body, bytes):
            return self.body or b""
        return json.dumps(self.body, ensure_ascii=False).encode("utf-8", errors="replace")


def json_response(body: Any, status: int = 200) -> Response:
    """An API response."""
    return Response(status, body, {"Content-Type": "application/json; charset=utf-8"} | API_HEADERS)


NO_CONTENT = Response(204, None, API_HEADERS)


def redirect_to(location: str, status: int = 302, headers: Mapping[str, str] | None = None) -> Response:
    """A redirect. A 302 includes an HTML body."""
    page = {} if status == 303 else {"Content-Type": "text/html; charset=utf-8"}
    body = None if status == 303 else f'<a href="{location}">Found</a>.\n\n'.encode()
    return Response(status, body, {"Location": location, **page, **(headers or {})})


@dataclass(frozen=True)
class Call:
    """A handler's input: the request, path parameters, caller and fake."""

    fake: Fake
    request: Request
    params: Mapping[str, str]
    caller: Principal

    @property
    def user(self) -> User | None:
        return self.caller.user

    @property
    def store(self) -> Store:
        return self.fake.store

    @property
    def query(self) -> Mapping[str, str]:
        return self.request.query

    @property
    def now(self) -> int:
        """Nanoseconds of the server's clock."""
        return self.fake.clock.now()

    def json(self) -> Any:
        """The body's JSON; a Problem when it does not decode."""
        return decoded(self.request.content_type, self.request.body)
