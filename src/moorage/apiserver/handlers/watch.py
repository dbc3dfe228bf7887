"""Watch requests: replay history from a revision, then stream durable changes without gaps.

Each watcher has a bounded queue. A slow one is disconnected with 410 and must relist, so it never blocks a writer.
"""

import asyncio
from collections.abc import AsyncGenerator, Iterator
from dataclasses import dataclass
from random import uniform

from moorage.apiserver import responses
from moorage.apiserver.api import Api
from moorage.apiserver.codec import Form, negotiate
from moorage.apiserver.errors import StatusError, invalid, rv_too_large, too_many
from moorage.apiserver.options import read_version, timeout_of
from moorage.apiserver.request import Request, Response
from moorage.apiserver.resource_info import ServedType
from moorage.apiserver.selection import Selection, selection
from moorage.apiserver.storage.watch_cache import Change, Entry, encode
from moorage.apiserver.views import bytes_of, object_of
from moorage.apiserver.watcher import Watcher
from moorage.core.meta import JsonObject, ResourceType
from moorage.schema.fielderror import FieldError, forbidden, not_supported

_LIST_OPTIONS = ResourceType("meta.k8s.io", "v1", "ListOptions", "listoptions")
_WRITE = 64 * 1024
_BOOKMARK_EVERY = 60.0
_SHORT = 2.0
"""Seconds between bookmarks, and the watch duration below which no final bookmark is sent."""
_END_OF_INITIAL = "k8s.io/initial-events-end"


@dataclass(frozen=True, slots=True)
class WatchOptions:
    since: int
    initial: bool
    announce_end: bool
    bookmarks: bool
    seconds: float


async def watch(api: Api, request: Request, served: ServedType) -> Response:
    chosen = selection(api.registry, served, request)
    form = negotiate(request.headers, request.query)
    options = _options(api, request)
    if options.since > api.watch_cache.revision:
        raise rv_too_large(options.since, api.watch_cache.revision)
    mine = sum(watcher.user == request.user.name for watcher in api.watchers)
    if len(api.watchers) >= api.most_watchers or mine >= api.most_watchers_of_a_user:
        raise too_many("too many watches are open, please try again later")
    if not options.initial:
        api.watch_cache.check_kept(options.since)
    stream = _Stream(api, request, served, chosen, form)
    return Response(200, b"", "application/json", stream=stream.events(options))


def _options(api: Api, request: Request) -> WatchOptions:
    query = request.query
    version = query.get("resourceVersion", "")
    match = query.get("resourceVersionMatch", "")
    requested = request.flag("sendInitialEvents") if "sendInitialEvents" in query else None
    bookmarks = request.flag("allowWatchBookmarks")
    errors = _errors(match, requested)
    if query.get("continue"):
        errors.append(forbidden("resourceVersionMatch", "resourceVersionMatch is forbidden when continue is provided"))
    if errors:
        raise invalid(_LIST_OPTIONS, "", errors)
    since = read_version(version)
    seconds = timeout_of(request, uniform(1800.0, 3600.0))  # noqa: S311 - spreads reconnects
    if requested is None:
        return WatchOptions(since, since == 0, False, bookmarks, seconds)
    fresh = requested or version in ("", "0")
    return WatchOptions(since or api.watch_cache.revision, bool(requested and fresh), requested, bookmarks, seconds)


def _errors(match: str, requested: bool | None) -> list[FieldError]:
    path = "resourceVersionMatch"
    found: list[FieldError] = []
    if requested is None:
        if match:
            why = "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided"
            found.append(forbidden(path, why))
            if match != "NotOlderThan":
                found.append(not_supported(path, match, ("NotOlderThan",)))
        return found
    if match != "NotOlderThan":
        found.append(forbidden(path, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"))
    if match not in ("", "NotOlderThan"):
        found.append(not_supported(path, match, ("NotOlderThan",)))
    return found


class _Stream:
    def __init__(self, api: Api, request: Request, served: ServedType, chosen: Selection, form: Form) -> None:
        self._api = api
        self._request = request
        self._served = served
        self._chosen = chosen
        self._form = form
        self._columns_sent = False
        self._sent = 0

    async def events(self, options: WatchOptions) -> AsyncGenerator[bytes]:
        """Yield events as JSON lines."""
        watch_cache = self._api.watch_cache
        with Watcher(watch_cache.collections[self._served.storage], self._chosen, self._request.user.name) as watcher:
            self._api.watchers.add(watcher)
            try:
                reached = watch_cache.revision
                async for piece in self._beginning(options, reached):
                    yield piece
                self._sent = reached
                async for piece in self._live(watcher, options):
                    yield piece
            except StatusError as error:
                yield _line("ERROR", encode(error.to_wire()))
            finally:
                self._api.watchers.discard(watcher)

    async def _beginning(self, options: WatchOptions, reached: int) -> AsyncGenerator[bytes]:
        watch_cache = self._api.watch_cache
        if options.initial:
            for entry in list(watch_cache.collections[self._served.storage].select(self._chosen.namespace)):
                if self._chosen.matches(entry):
                    yield self._encode("ADDED", entry)
            if options.announce_end and options.bookmarks:
                yield self._bookmark(reached, {_END_OF_INITIAL: "true"})
            return
        for change in await watch_cache.changes(self._served.storage, options.since, reached):
            if piece := self._event(change):
                yield piece

    async def _live(self, watcher: Watcher, options: WatchOptions) -> AsyncGenerator[bytes]:
        clock = asyncio.get_running_loop().time
        ends = clock() + options.seconds
        due = clock() + _BOOKMARK_EVERY
        while not watcher.over:
            changes = await watcher.take(min(ends, due if options.bookmarks else ends) - clock())
            if watcher.overrun:
                raise StatusError(410, "Expired", "too old resource version: the watch could not keep up, list again")
            for batch in self._batches(changes):
                yield batch
            if changes:
                self._sent = changes[-1].rev
            now = clock()
            last = now >= ends and options.seconds > _SHORT
            if options.bookmarks and (now >= due or last) and not changes:
                due = now + _BOOKMARK_EVERY
                yield self._bookmark(self._api.watch_cache.revision, {})
            if now >= ends:
                return

    def _batches(self, changes: list[Change]) -> Iterator[bytes]:
        """Encode events lazily in batches of about 64 KiB, so that a stalled client holds only one batch."""
        pieces: list[bytes] = []
        size = 0
        for change in changes:
            if change.rev <= self._sent or (piece := self._event(change)) is None:
                continue
            pieces.append(piece)
            size += len(piece)
            if size >= _WRITE:
                yield b"".join(pieces)
                pieces = []
                size = 0
        if pieces:
            yield b"".join(pieces)

    def _event(self, change: Change) -> bytes | None:
        """Translate a change for this selection, which an object may enter or leave."""
        chosen = self._chosen
        if chosen.everything:
            if chosen.namespace and not change.entry.key.startswith(f"{chosen.namespace}/"):
                return None
            return self._encode(change.type, change.entry)
        before = change.before is not None and chosen.matches(change.before)
        after = change.type != "DELETED" and chosen.matches(change.entry)
        if after:
            return self._encode("MODIFIED" if before else "ADDED", change.entry)
        return self._encode("DELETED", _last_selected(change)) if before else None

    def _encode(self, kind: str, entry: Entry) -> bytes:
        form = self._form
        if form.shape == "object":
            return _line(kind, bytes_of(self._api.registry, self._served, entry))
        obj = object_of(self._api.registry, self._served, entry)
        if form.shape == "partial":
            return _line(kind, encode(responses.partial(obj, form)))
        return _line(kind, encode(self._table(obj)))

    def _table(self, obj: JsonObject) -> JsonObject:
        meta = {"resourceVersion": obj["metadata"]["resourceVersion"]}
        table = responses.table(self._api, self._request, self._served, self._form, [obj], meta)
        if self._columns_sent:
            table["columnDefinitions"] = None
        self._columns_sent = True
        return table

    def _bookmark(self, revision: int, annotations: dict[str, str]) -> bytes:
        meta: JsonObject = {"resourceVersion": str(revision)}
        if annotations:
            meta["annotations"] = annotations
        rt = self._served.resource
        obj: JsonObject = {"kind": rt.kind, "apiVersion": rt.api_version, "metadata": meta}
        if self._form.shape == "partial":
            obj = responses.partial(obj, self._form)
        elif self._form.shape == "table":
            row = {"cells": [None], "object": responses.partial(obj, self._form)}
            obj = {
                "kind": "Table",
                "apiVersion": f"meta.k8s.io/{self._form.version}",
                "metadata": {"resourceVersion": str(revision)},
                "columnDefinitions": None,
                "rows": [row],
            }
        return _line("BOOKMARK", encode(obj))


def _last_selected(change: Change) -> Entry:
    """Return the last matching state, with the revision at which it stopped matching."""
    if change.type == "DELETED" or change.before is None:
        return change.entry
    obj = change.before.parse()
    obj["metadata"]["resourceVersion"] = str(change.rev)
    return Entry(change.before.key, change.rev, encode(obj))


def _line(kind: str, obj: bytes) -> bytes:
    return b'{"type":"%s","object":%s}\n' % (kind.encode(), obj)
