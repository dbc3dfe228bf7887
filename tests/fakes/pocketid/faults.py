"""Fault injection and the request log.

A fault acts before, after or instead of the response to matching requests, a set number of times.
"""

from __future__ import annotations

import asyncio
import fnmatch
import hashlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, Literal

from .exchange import Request, Response
from .parsing import ApiError
from .versions import target_of

Kind = Literal["drop_before", "drop_after", "status", "rate_limit", "delay", "hold", "page", "redirect"]


def verb_of(method: str) -> str:
    """The method, with `UPDATE` for PUT and PATCH, since the choice between those depends on the version."""
    return "UPDATE" if method in ("PUT", "PATCH") else method


@dataclass
class Fault:
    """A fault for requests whose decoded path or target, such as `clients/wiki`, matches the glob `path`.

    The method `UPDATE` stands for PUT and PATCH.

    It lets `skip` requests through, then fires `times` times (-1 for always). The kinds are:

    `drop_before` and `drop_after` close the connection before or after the request takes effect. `status` returns an
    error with `status` and `code`, and the request takes effect only with `commit`. `rate_limit` returns 429 with
    `retry_after`. `delay` waits `seconds`, and `hold` waits for `release()`. `page` returns 200 with HTML, like a
    proxy. `redirect` returns 302 to another host.
    """

    kind: Kind
    method: str = "*"
    path: str = "*"
    times: int = 1
    skip: int = 0
    status: int = 500
    code: str = "internal_error"
    retry_after: str = "1"
    seconds: float = 0.0
    commit: bool = False
    fired: int = 0
    gate: asyncio.Event = field(default_factory=asyncio.Event)
    reached: asyncio.Event = field(default_factory=asyncio.Event)
    loop: asyncio.AbstractEventLoop | None = None

    @property
    def replaces_response(self) -> bool:
        """Whether the response is one that the server itself would never send."""
        return self.kind in ("drop_before", "page", "redirect") or (self.kind == "status" and self.status < 400)

    def release(self) -> None:
        """Let held requests continue. Safe to call from any thread."""
        if self.loop is None or self.loop.is_closed():
            self.gate.set()
        else:
            self.loop.call_soon_threadsafe(self.gate.set)

    def matches(self, request: Request) -> bool:
        methods = {request.method, verb_of(request.method)}
        paths = {request.path, target_of(request.path)}
        if self.times == 0 or not fnmatch.filter(methods, self.method) or not fnmatch.filter(paths, self.path):
            return False
        if self.skip:
            self.skip -= 1
            return False
        self.times -= self.times > 0
        self.fired += 1
        return True

    async def before(self) -> Response | None:
        """Apply the fault before the request is handled. A returned response replaces the handler's."""
        self.loop = asyncio.get_running_loop()
        self.reached.set()
        match self.kind:
            case "delay":
                await asyncio.sleep(self.seconds)
            case "hold":
                await self.gate.wait()
            case "status" if not self.commit:
                raise ApiError(self.status, self.code)
            case "rate_limit":
                raise ApiError(429, "rate_limited")
            case "page":
                return Response(
                    200, b"<!doctype html><title>Bad gateway</title>", {"Content-Type": "text/html; charset=utf-8"}
                )
            case "redirect":
                return Response(302, b"", {"Location": "https://elsewhere.example/"})
        return None


class Faults:
    """The active faults, in order. Only the first match fires."""

    def __init__(self) -> None:
        self.rules: list[Fault] = []

    def add(self, kind: Kind, **rule: Any) -> Fault:
        fault = Fault(kind, **rule)
        self.rules.append(fault)
        return fault

    def clear(self) -> None:
        self.rules.clear()

    def match(self, request: Request) -> Fault | None:
        return next((rule for rule in self.rules if rule.matches(request)), None)


def _hashed(body: bytes) -> str:
    return hashlib.sha256(body).hexdigest()[:16] if body else ""


@dataclass(frozen=True)
class Entry:
    """One logged request: the caller's kind, the route's target and the result. Bodies are only hashed."""

    number: int
    method: str
    path: str
    route: str
    who: str
    status: int
    body: str

    @property
    def verb(self) -> str:
        """The method, `UPDATE`, or `CHECK` for an empty patch that only shows whether the caller has a scope."""
        is_empty_patch = (self.method, self.body) == ("PATCH", _hashed(b"{}"))
        return "CHECK" if is_empty_patch and self.status in (403, 404) else verb_of(self.method)

    @property
    def target(self) -> str:
        return target_of(self.path)

    @property
    def call(self) -> str:
        """The request in the same words on every version, such as `UPDATE clients/wiki`."""
        return f"{self.verb} {self.target}"

    @property
    def writes(self) -> bool:
        """Whether the request may have changed state that the operator manages."""
        return (
            self.verb not in ("GET", "HEAD", "CHECK")
            and self.path.startswith("/api/")
            and not self.path.startswith("/api/oidc/token")
        )


class Journal:
    """Every request since the start, or since `clear`."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self._count = 0

    def note(self, request: Request, route: str, who: str, status: int) -> None:
        self._count += 1
        body = _hashed(request.body)
        self.entries.append(Entry(self._count, request.method, request.path, route, who, status, body))

    def clear(self) -> None:
        self.entries.clear()

    def writes(self) -> list[Entry]:
        return [entry for entry in self.entries if entry.writes]

    def lines(self) -> list[str]:
        """`METHOD path` of every request, for asserting."""
        return [f"{entry.method} {entry.path}" for entry in self.entries]

    def calls(self) -> list[str]:
        return [entry.call for entry in self.entries]

    def __iter__(self) -> Iterator[Entry]:
        return iter(self.entries)
