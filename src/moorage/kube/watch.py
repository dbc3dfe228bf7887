"""Watching: one connection (`stream`), or for ever (`follow`).

Enters: a resourceVersion. Leaves: events in order, none twice by resourceVersion of the stream, none lost. `Expired` says
that only a fresh list helps. A silent connection is not a healthy one: after the inactivity limit it is made anew.
Source: Kubernetes API concepts, "Efficient detection of changes"; case B76.
"""

from __future__ import annotations

import random
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import dataclass
from typing import Literal, cast

import aiohttp

from moorage.core import json as wire
from moorage.core.backoff import Backoff
from moorage.core.meta import JsonObject, ResourceType
from moorage.http.errors import translate_errors

from .errors import ConnectionFailed, Expired
from .transport import BROKEN, Request, Transport

EventType = Literal["ADDED", "MODIFIED", "DELETED", "BOOKMARK"]


@dataclass(frozen=True, slots=True)
class WatchEvent:
    """One change. A BOOKMARK's object holds its kind and `metadata.resourceVersion` only."""

    type: EventType
    object: JsonObject

    @property
    def resource_version(self) -> str:
        return cast(str, self.object["metadata"].get("resourceVersion", ""))


@dataclass(frozen=True, slots=True)
class Scope:
    """What is watched; empty selectors and namespace mean all."""

    resource: ResourceType
    namespace: str = ""
    labels: str = ""
    fields: str = ""

    def query(self) -> dict[str, str]:
        """The selectors as query parameters."""
        named = {"labelSelector": self.labels, "fieldSelector": self.fields}
        return {name: value for name, value in named.items() if value}


_UNHURRIED = Backoff(base=0.2, cap=30.0, jitter=0.5)


@dataclass(frozen=True, slots=True)
class Patience:
    """How long a watch lives and how long it may be silent; seconds.

    kube-apiserver sends a bookmark about once a minute, so silence of two minutes is a dead connection.
    """

    silence: float = 120.0
    lifetime: float = 300.0
    backoff: Backoff = _UNHURRIED


async def stream(
    transport: Transport, scope: Scope, since: str, patience: Patience
) -> AsyncGenerator[WatchEvent, None]:
    """The events of one connection; ends when the server closes it, the line breaks or falls silent.

    Raises:
        Expired: `since` is too old, or the server sent an ERROR event.
        ApiError: the server refused the watch.
        ConnectionFailed: no connection could be made.
    """
    lifetime = int(patience.lifetime * (1.0 + random.random()))  # noqa: S311
    query = {**scope.query(), "watch": "1", "allowWatchBookmarks": "true", "timeoutSeconds": str(max(1, lifetime))}
    if since:
        query["resourceVersion"] = since
    request = Request("GET", scope.resource.path(scope.namespace), scope.resource.plural, query)
    try:
        async with transport.stream(request, patience.silence) as body, aclosing(_lines(body)) as lines:
            async for line in lines:
                yield _event(line)
    except BROKEN as error:
        raise ConnectionFailed(transport.connection.server, str(error) or "no answer in time") from error


async def _lines(body: aiohttp.StreamReader) -> AsyncGenerator[bytes, None]:
    """Yield complete lines of any length. A partial last line is dropped, because the next watch resends its event."""
    rest = bytearray()
    with suppress(*BROKEN), translate_errors():
        async for chunk in body.iter_any():
            rest += chunk
            if b"\n" in chunk:
                *lines, rest = rest.split(b"\n")
                for line in filter(None, lines):
                    yield bytes(line)


async def text_lines(transport: Transport, request: Request) -> AsyncGenerator[str, None]:
    """The lines of a text that grows (a container's log), without their ends.

    Raises:
        ApiError: the server refused.
        ConnectionFailed: the line broke; what came so far was yielded.
    """
    rest = b""
    try:
        async with transport.stream(request, None) as body:
            async for chunk in body.iter_any():
                *lines, rest = (rest + chunk).split(b"\n")
                for line in lines:
                    yield line.decode(errors="replace")
    except BROKEN as error:
        raise ConnectionFailed(transport.connection.server, str(error) or "the text ended early") from error
    if rest:
        yield rest.decode(errors="replace")


def _event(line: bytes) -> WatchEvent:
    try:
        event = wire.loads(line)
        type_, obj = event["type"], event["object"]
    except (ValueError, KeyError, TypeError) as error:
        raise Expired(410, "Expired", "the watch sent something that is no event") from error
    if type_ == "ERROR":
        raise Expired(int(obj.get("code") or 410), "Expired", str(obj.get("message") or "the watch ended in an error"))
    return WatchEvent(type_, obj)


def scope(resource: ResourceType, namespace: str = "", *, labels: str = "", fields: str = "") -> Scope:
    """A Scope; the namespace of a cluster-scoped type is ignored."""
    return Scope(resource, namespace if resource.namespaced else "", labels, fields)
