"""Kubernetes API verbs. Reads return dicts (by ResourceType) or typed models (by Kind). Bodies are never logged."""

import asyncio
import math
import random
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass
from enum import Enum
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self, cast, overload

from moorage.core.meta import JsonObject, Key, ResourceType, key_of

from .config import Connection
from .discovery import lacks_type
from .errors import (
    ApiError,
    ConnectionFailed,
    Forbidden,
    NotFound,
    NotServed,
    ServerError,
    TooManyRequests,
    Unauthorized,
)
from .transport import UNFENCED, Fence, Limits, Request, Transport
from .watch import Scope, WatchEvent, WatchSilent, WatchTiming, scope, stream, text_lines

if TYPE_CHECKING:
    from moorage.schema.kind import Kind
    from moorage.schema.model import Resource


type JsonArray = list[Any]
type Objects = list[JsonObject]

PAGE = 500  # objects per list request


class PatchType(Enum):
    """PATCH media types. For server-side apply, use `Client.apply`."""

    JSON = "application/json-patch+json"
    MERGE = "application/merge-patch+json"
    STRATEGIC = "application/strategic-merge-patch+json"


_APPLY = "application/apply-patch+yaml"
_STRICT = {"fieldValidation": "Strict"}


@dataclass(frozen=True, slots=True)
class Listing[T]:
    """A list or one of its pages, and the resourceVersion to watch from."""

    items: tuple[T, ...]
    resource_version: str


class Client:
    """A client for one API server, used as an async context manager.

    `calls` counts requests by (method, resource). Watches count as "WATCH", subresources as in "pods/status".
    """

    def __init__(
        self,
        connection: Connection,
        *,
        field_manager: str = "moorage",
        limits: Limits | None = None,
        watch_timing: WatchTiming | None = None,
    ) -> None:
        self.connection = connection
        self.field_manager = field_manager
        self.watch_timing = watch_timing or WatchTiming()
        self.calls: Counter[tuple[str, str]] = Counter()
        self._transport = Transport(connection, limits)
        self._guards: tuple[Callable[[], None], ...] = ()
        self._left: Callable[[], float] = lambda: math.inf
        self._fence = Fence(self.check_write, self._left)
        self._managed = {"fieldManager": field_manager}

    async def __aenter__(self) -> Self:
        await self._transport.open()
        return self

    async def __aexit__(self, *_: type[BaseException] | BaseException | TracebackType | None) -> None:
        await self._transport.close()

    def fenced(self, guard: Callable[[], None], left: Callable[[], float] = lambda: math.inf) -> Self:
        """Return a client that shares connections and counters, and also calls `guard` before each write.

        `guard` raises to prevent the write. `left` returns the seconds until another leader may write, after which a
        pending write is abandoned.
        """
        clone = object.__new__(type(self))
        clone.__dict__.update(self.__dict__)
        clone._guards, clone._left = (*self._guards, guard), lambda: min(self._left(), left())
        clone._fence = Fence(clone.check_write, clone._left)
        return clone

    def check_write(self) -> None:
        """Raise if any guard forbids writing."""
        for guard in self._guards:
            guard()

    def time_left(self) -> float:
        """The seconds until another leader may write."""
        return self._left()

    def close_idle_connections(self) -> None:
        """Make the next requests connect again. After a network fault, a pooled connection may never respond."""
        self._transport.close_idle()

    def observe(self, observer: Callable[[str, int], None]) -> None:
        """Report each attempt's method and status code (0 for no response) to `observer`."""
        self._transport.observers.append(observer)

    def observe_warnings(self, observer: Callable[[str], None]) -> None:
        """Report the text of each Warning header, such as an admission warning, to `observer`."""
        self._transport.warning_observers.append(observer)

    @property
    def writes(self) -> int:
        """The number of write requests so far, including dry runs."""
        return sum(count for (method, _), count in self.calls.items() if method not in ("GET", "WATCH"))

    @overload
    async def get(self, rt: ResourceType, key: Key) -> JsonObject: ...
    @overload
    async def get[R: "Resource"](self, rt: Kind[R], key: Key) -> R: ...
    async def get[R: "Resource"](self, rt: ResourceType | Kind[R], key: Key) -> JsonObject | R:
        """Return an object, or raise NotFound."""
        resource = _resource(rt)
        request = Request("GET", resource.path(key.namespace, key.name), resource.plural, expect="metadata")
        found: JsonObject = await self._call(request)
        return found if isinstance(rt, ResourceType) else rt.parse(found)

    @overload
    async def list(
        self, rt: ResourceType, namespace: str = "", *, labels: str = "", fields: str = ""
    ) -> Listing[JsonObject]: ...
    @overload
    async def list[R: "Resource"](
        self, rt: Kind[R], namespace: str = "", *, labels: str = "", fields: str = ""
    ) -> Listing[R]: ...
    async def list[R: "Resource"](
        self, rt: ResourceType | Kind[R], namespace: str = "", *, labels: str = "", fields: str = ""
    ) -> Listing[JsonObject] | Listing[R]:
        """Read all pages of a list. An empty namespace means all namespaces.

        Raises Expired if the revision is compacted between pages.
        """
        found: Objects = []
        version = ""
        async with aclosing(self.pages(scope(_resource(rt), namespace, labels=labels, fields=fields))) as pages:
            async for page in pages:
                found += page.items
                version = page.resource_version
        if isinstance(rt, ResourceType):
            return Listing(tuple(found), version)
        return Listing(tuple(rt.parse(item) for item in found), version)

    async def pages(self, selection: Scope) -> AsyncGenerator[Listing[JsonObject]]:
        """Yield a list page by page, so that the caller need not hold all of it. Raises Expired like `list`."""
        resource = selection.resource
        accept = selection.accept("PartialObjectMetadataList")
        query = {**selection.query(), "limit": str(selection.page or PAGE)}
        path = resource.path(selection.namespace)
        while True:
            page = await self._call(Request("GET", path, resource.plural, query, accept=accept, expect="items"))
            items = tuple(page["items"] or ())
            meta = page.get("metadata") or {}
            for item in items:
                item.setdefault("apiVersion", resource.api_version)
                item.setdefault("kind", resource.kind)
            yield Listing(items, meta.get("resourceVersion", ""))
            if not meta.get("continue"):
                return
            query = {**query, "continue": meta["continue"]}

    async def watch(
        self, rt: ResourceType | Kind[Any], namespace: str = "", *, since: str = "", labels: str = "", fields: str = ""
    ) -> AsyncGenerator[WatchEvent]:
        """Yield events after `since` until the connection closes or goes idle. Use `follow` to reconnect.

        Raises Expired on a 410 or an ERROR event.
        """
        selection = scope(_resource(rt), namespace, labels=labels, fields=fields)
        with suppress(WatchSilent):
            async with aclosing(self.watch_scope(selection, since)) as events:
                async for event in events:
                    yield event

    def watch_scope(self, selection: Scope, since: str) -> AsyncGenerator[WatchEvent]:
        self.calls["WATCH", selection.resource.plural] += 1
        return stream(self._transport, selection, since, self.watch_timing)

    async def create(
        self, rt: ResourceType, obj: JsonObject, *, dry_run: bool = False, strict: bool = False
    ) -> JsonObject:
        """Create an object (`generateName` works). With `strict`, an unknown field is refused and not dropped.

        Raises:
            AlreadyExists: an object of that name exists.
            Invalid: a rule or webhook refuses it.
        """
        path = rt.path(obj["metadata"].get("namespace", ""))
        query = {**self._query(dry_run), **(_STRICT if strict else {})}
        request = Request("POST", path, rt.plural, query, _with_type(rt, obj))
        return cast(JsonObject, await self._write(request))

    async def replace(self, rt: ResourceType, obj: JsonObject, *, dry_run: bool = False) -> JsonObject:
        """Replace an object. Raises Conflict if its `resourceVersion` is out of date."""
        key = key_of(obj)
        guarded = bool(obj["metadata"].get("resourceVersion"))
        path = rt.path(key.namespace, key.name)
        request = Request("PUT", path, rt.plural, self._query(dry_run), _with_type(rt, obj), idempotent=guarded)
        return cast(JsonObject, await self._write(request))

    async def apply(
        self,
        rt: ResourceType,
        obj: JsonObject,
        *,
        force: bool = True,
        subresource: str = "",
        dry_run: bool = False,
        field_manager: str = "",
    ) -> JsonObject:
        """Server-side apply `obj`, which contains exactly the fields that this manager owns.

        Without `force`, raises Conflict if another manager set one of them to a different value.
        """
        key = key_of(obj)
        query = {"force": "true" if force else "false", **self._query(dry_run)}
        if field_manager:
            query["fieldManager"] = field_manager
        body = _with_type(rt, obj)
        path = rt.path(key.namespace, key.name, subresource)
        counted = _counted(rt, subresource)
        request = Request("PATCH", path, counted, query, body, _APPLY, idempotent=True)
        return cast(JsonObject, await self._write(request))

    async def patch(
        self,
        rt: ResourceType,
        key: Key,
        patch: JsonObject | JsonArray,
        *,
        type: PatchType = PatchType.MERGE,
        subresource: str = "",
        strict: bool = False,
    ) -> JsonObject:
        """Patch an object or subresource. Raises Conflict if the patch has the wrong uid or resourceVersion.

        With `strict`, the server refuses an unknown field instead of dropping it.
        """
        path = rt.path(key.namespace, key.name, subresource)
        counted = _counted(rt, subresource)
        idempotent = type is not PatchType.JSON
        query = {**self._managed, **_STRICT} if strict else self._managed
        request = Request("PATCH", path, counted, query, patch, type.value, idempotent=idempotent)
        return cast(JsonObject, await self._write(request))

    async def delete(
        self,
        rt: ResourceType,
        key: Key,
        *,
        uid: str | None = None,
        resource_version: str | None = None,
        propagation: str | None = None,
        dry_run: bool = False,
    ) -> JsonObject | None:
        """Delete an object. Return it if finalizers keep it alive, otherwise None or a Status.

        `uid` and `resource_version` are preconditions that raise Conflict. `propagation` is Foreground, Background or
        Orphan. Raises NotFound if the object does not exist.
        """
        named = {"uid": uid, "resourceVersion": resource_version}
        preconditions = {name: value for name, value in named.items() if value}
        options: JsonObject = {"apiVersion": "v1", "kind": "DeleteOptions"}
        if preconditions:
            options["preconditions"] = preconditions
        if propagation:
            options["propagationPolicy"] = propagation
        if dry_run:
            options["dryRun"] = ["All"]
        path = rt.path(key.namespace, key.name)
        request = Request("DELETE", path, rt.plural, {}, options, idempotent=uid is not None)
        return cast("JsonObject | None", await self._write(request))

    async def raw(
        self,
        method: str,
        path: str,
        *,
        body: JsonObject | None = None,
        accept: str = "application/json",
        query: Mapping[str, str] | None = None,
        expect: str = "",
    ) -> Any:
        """Send a request to any path, such as `/version`, and return the decoded response.

        Raises ConnectionFailed if `expect` names a field that the response lacks.
        """
        named = self._managed if method in ("POST", "PUT", "PATCH") else {}
        request = Request(method, path, path, {**named, **(query or {})}, body, accept=accept, expect=expect)
        return await (self._call(request) if method == "GET" else self._write(request))

    async def logs(
        self, pod: Key, *, container: str = "", follow: bool = False, previous: bool = False, tail: int | None = None
    ) -> AsyncIterator[str]:
        """Yield a container's log lines, without line endings."""
        flags = {"container": container, "follow": follow and "true", "previous": previous and "true"}
        query = {name: str(value) for name, value in flags.items() if value}
        if tail is not None:
            query["tailLines"] = str(tail)
        path = f"/api/v1/namespaces/{pod.namespace}/pods/{pod.name}/log"
        self.calls["GET", "pods/log"] += 1
        request = Request("GET", path, "pods/log", query, accept="*/*")
        async with aclosing(text_lines(self._transport, request)) as lines:
            async for line in lines:
                yield line

    async def _call(self, request: Request, fence: Fence = UNFENCED) -> Any:
        """Send a request, and ask discovery about a 404 that names no object.

        For an unknown group, the API server sends the same `404 page not found` as a proxy without a route.
        """
        try:
            return await self._send(request, fence)
        except ApiError as error:
            may_lack_type = error.status == 404 and request.path.startswith("/api") and not error.details.get("name")
            if not may_lack_type:
                raise
            if await lacks_type(self._transport, request.path):
                raise NotServed(404, "NotFound", "the server could not find the requested resource") from None
            if isinstance(error, NotFound):
                raise

        return await self._send(request, fence)  # the type may have appeared in between

    async def _send(self, request: Request, fence: Fence) -> Any:
        fence.check()
        self.calls[request.method, request.resource] += 1
        return await self._transport.json(request, fence)

    def _query(self, dry_run: bool) -> Mapping[str, str]:
        return {**self._managed, "dryRun": "All"} if dry_run else self._managed

    async def _write(self, request: Request) -> Any:
        return await self._call(request, self._fence)


async def follow(
    client: Client,
    scope: Scope,
    since: str,
    *,
    on_error: Callable[[Exception], None] = lambda _: None,
    sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
) -> AsyncGenerator[WatchEvent]:
    """Yield events indefinitely, resuming after each disconnect and reporting transient failures to `on_error`.

    Raises Expired if the caller must list again, and another ApiError for a permanent failure such as a deleted type.
    """
    failures = 0
    while True:
        began = since
        try:
            async with aclosing(client.watch_scope(scope, since)) as events:
                async for event in events:
                    since = event.resource_version or since
                    failures = 0
                    yield event
        except (ConnectionFailed, ServerError, TooManyRequests, Forbidden, Unauthorized) as error:
            failures += 1
            on_error(error)
        if failures or since == began:
            await sleep(client.watch_timing.backoff.delay(failures, random.random()))  # noqa: S311


def _resource(rt: ResourceType | Kind[Any]) -> ResourceType:
    return rt if isinstance(rt, ResourceType) else rt.resource


def _with_type(rt: ResourceType, obj: JsonObject) -> JsonObject:
    return {"apiVersion": rt.api_version, "kind": rt.kind, **obj}


def _counted(rt: ResourceType, subresource: str) -> str:
    return f"{rt.plural}/{subresource}" if subresource else rt.plural
