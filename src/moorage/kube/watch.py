"""Read watch events and log lines from one streaming response. `client.follow` adds reconnection."""

import random
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import dataclass
from typing import Literal, cast

import aiohttp

from moorage.core import json as wire
from moorage.core.backoff import Backoff
from moorage.core.meta import JsonObject, ResourceType
from moorage.http.errors import HttpError, translate_errors

from .errors import ConnectionFailed, Expired
from .transport import TRANSPORT_ERRORS, Request, Transport

EventType = Literal["ADDED", "MODIFIED", "DELETED", "BOOKMARK"]


class WatchSilent(ConnectionFailed):
    """An open watch delivered nothing for too long, so changes may have been missed."""


@dataclass(frozen=True, slots=True)
class WatchEvent:
    """One change. A BOOKMARK's object has only its kind and `metadata.resourceVersion`."""

    type: EventType
    object: JsonObject

    @property
    def resource_version(self) -> str:
        return cast(str, self.object["metadata"].get("resourceVersion", ""))


@dataclass(frozen=True, slots=True)
class Scope:
    """The objects to list or watch. An empty namespace or selector matches everything.

    Args:
        metadata_only: ask for PartialObjectMetadata. A server that cannot convert sends whole objects.
        page: objects per list request; 0 is the client's default.
    """

    resource: ResourceType
    namespace: str = ""
    labels: str = ""
    fields: str = ""
    metadata_only: bool = False
    page: int = 0

    def accept(self, kind: Literal["PartialObjectMetadata", "PartialObjectMetadataList"]) -> str:
        """The Accept header of a watch or a list."""
        partial = f"application/json;as={kind};g=meta.k8s.io;v=v1," if self.metadata_only else ""
        return f"{partial}application/json"

    def query(self) -> dict[str, str]:
        named = {"labelSelector": self.labels, "fieldSelector": self.fields}
        return {name: value for name, value in named.items() if value}


_RECONNECT_BACKOFF = Backoff(base=0.2, cap=30.0, jitter=0.5)


@dataclass(frozen=True, slots=True)
class WatchTiming:
    """A watch's idle timeout (`silence`) and lifetime, in seconds.

    The server ends each watch after its lifetime, plus up to a quarter. A longer silence indicates a dead connection.
    Bookmarks cannot show that sooner, because kube-apiserver sends one per minute at most.
    """

    silence: float = 55.0
    lifetime: float = 40.0
    backoff: Backoff = _RECONNECT_BACKOFF


async def stream(transport: Transport, scope: Scope, since: str, timing: WatchTiming) -> AsyncGenerator[WatchEvent]:
    """Yield events until the connection closes or breaks.

    Raises Expired if `since` is too old or the server sends an ERROR event, ApiError if it rejects the watch,
    ConnectionFailed if it is unreachable, and WatchSilent if the open connection goes idle.
    """
    lifetime = int(timing.lifetime * (1.0 + random.random() / 4))  # noqa: S311
    query = {**scope.query(), "watch": "1", "allowWatchBookmarks": "true", "timeoutSeconds": str(max(1, lifetime))}
    if since:
        query["resourceVersion"] = since
    path = scope.resource.path(scope.namespace)
    accept = scope.accept("PartialObjectMetadata")
    request = Request("GET", path, scope.resource.plural, query, accept=accept)

    server = transport.connection.server
    is_open = False
    try:
        async with transport.stream(request, timing.silence) as body, aclosing(_lines(body)) as lines:
            is_open = True
            async for line in lines:
                yield _event(line)
    except TRANSPORT_ERRORS as error:
        if is_open:
            raise WatchSilent(server, f"the watch was silent for {timing.silence:g} seconds") from error
        raise ConnectionFailed(server, str(error) or "no response in time") from error


async def _lines(body: aiohttp.StreamReader) -> AsyncGenerator[bytes]:
    """Yield complete lines of any length. A partial last line is dropped, because the next watch resends its event."""
    rest = bytearray()
    with suppress(HttpError, ConnectionError), translate_errors():
        async for chunk in body.iter_any():
            rest += chunk
            if b"\n" in chunk:
                *lines, rest = rest.split(b"\n")
                for line in filter(None, lines):
                    yield bytes(line)


async def text_lines(transport: Transport, request: Request) -> AsyncGenerator[str]:
    """Yield the lines of a streamed text, without line endings. Raises ApiError or ConnectionFailed."""
    rest = b""
    try:
        async with transport.stream(request, None) as body:
            async for chunk in body.iter_any():
                *lines, rest = (rest + chunk).split(b"\n")
                for line in lines:
                    yield line.decode(errors="replace")
    except TRANSPORT_ERRORS as error:
        raise ConnectionFailed(transport.connection.server, str(error) or "the stream ended early") from error
    if rest:
        yield rest.decode(errors="replace")


def _event(line: bytes) -> WatchEvent:
    try:
        event = wire.loads(line)
        type_, obj = event["type"], event["object"]
    except (ValueError, KeyError, TypeError) as error:
        raise Expired(410, "Expired", "the watch sent a malformed event") from error
    if type_ == "ERROR":
        raise Expired(int(obj.get("code") or 410), "Expired", str(obj.get("message") or "the watch ended in an error"))
    return WatchEvent(type_, obj)


def scope(resource: ResourceType, namespace: str = "", *, labels: str = "", fields: str = "") -> Scope:
    """Build a Scope, ignoring the namespace for cluster-scoped types."""
    return Scope(resource, namespace if resource.namespaced else "", labels, fields)
