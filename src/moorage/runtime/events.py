"""Record Kubernetes Events in the background, deduplicated and rate-limited.

Recording never blocks or raises; a failed write is logged and counted. An Event's name is a hash of its content, so its
count continues after a restart.
"""

import asyncio
import hashlib
import time
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from itertools import starmap

import structlog

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject, Key, Ref
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.kube.client import Client
from moorage.kube.errors import AlreadyExists, NotFound
from moorage.kube.resources import CORE_EVENTS

from .spec import Event

_log = structlog.get_logger("moorage.events")

_MAX_MESSAGE_BYTES = 1024
"""The API's limit, in bytes."""


@dataclass(frozen=True, slots=True)
class Bounds:
    """Limits of the recorder.

    Args:
        waiting: queued events.
        at_once: concurrent writes. A single writer cannot keep up with concurrent reconciles.
        burst: events that one object may emit at once. It gets another every `refill` seconds.
    """

    waiting: int = 1000
    at_once: int = 32
    burst: int = 25
    refill: float = 30.0
    objects: int = 4096


_BOUNDS = Bounds()


class Recorder:
    """Writes Events as `component`, and calls `dropped` with the cause for each one that is not written."""

    def __init__(
        self,
        client: Client,
        component: str,
        *,
        bounds: Bounds = _BOUNDS,
        dropped: Callable[[str], None] = lambda _cause: None,
    ) -> None:
        self._client = client
        self._component = component
        self._bounds = bounds
        self._dropped = dropped
        self._waiting: OrderedDict[tuple[Ref, Event], int] = OrderedDict()
        self._budgets = _Budgets(bounds)
        self._log = _log.bind()  # bound once, because a lazy logger is rebuilt for every line
        self._queued = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()

    def record(self, regarding: Ref, event: Event) -> None:
        """Queue an event, or increase the count of an identical queued one."""
        self._log.info("event", object=f"{regarding.kind} {regarding.key}", reason=event.reason, message=event.message)
        entry = (regarding, event)
        if entry in self._waiting:
            self._waiting[entry] += 1
        elif len(self._waiting) >= self._bounds.waiting:
            self._dropped("full")
        elif not self._budgets.take(regarding):
            self._dropped("spam")
        else:
            self._waiting[entry] = 1
            self._idle.clear()
            self._queued.set()

    async def run(self) -> None:
        """Write until cancelled."""
        while True:
            await self._queued.wait()
            self._queued.clear()
            while self._waiting:
                await asyncio.gather(*starmap(self._write_all, self._oldest().items()))
            self._idle.set()

    def _oldest(self) -> dict[Ref, list[tuple[Event, int]]]:
        """Take the next batch, grouped by object."""
        taken: dict[Ref, list[tuple[Event, int]]] = {}
        for _ in range(min(len(self._waiting), self._bounds.at_once)):
            (regarding, event), count = self._waiting.popitem(last=False)
            taken.setdefault(regarding, []).append((event, count))
        return taken

    async def _write_all(self, regarding: Ref, events: list[tuple[Event, int]]) -> None:
        """Write one object's events in order."""
        for event, count in events:
            await self._write(regarding, event, count)

    async def drain(self, seconds: float = 5.0) -> None:
        """Wait up to `seconds` for the queue to empty."""
        try:
            async with asyncio.timeout(seconds):
                await self._idle.wait()
        except TimeoutError:
            _log.warning("events were not written", waiting=len(self._waiting))

    async def _write(self, regarding: Ref, event: Event, count: int) -> None:
        try:
            await self._store(regarding, event, count)
        except MoorageError as error:
            self._dropped("refused")
            _log.warning("event not written", object=str(regarding.key), reason=event.reason, error=str(error))
        except Exception:  # noqa: BLE001  a failed event must not stop the controller
            self._dropped("bug")
            _log.exception("event not written", object=str(regarding.key), reason=event.reason)

    async def _store(self, regarding: Ref, event: Event, count: int) -> None:
        key = Key(regarding.key.namespace or "default", _name(regarding, event))
        try:
            await self._client.create(CORE_EVENTS, self._wire(key, regarding, event, count))
        except AlreadyExists:
            await self._count(key, regarding, event, count)

    async def _count(self, key: Key, regarding: Ref, event: Event, count: int) -> None:
        try:
            stored = await self._client.get(CORE_EVENTS, key)
            total = int(stored.get("count") or 1) + count
            await self._client.patch(CORE_EVENTS, key, {"count": total, "lastTimestamp": format_timestamp(utc_now())})
        except NotFound:
            await self._client.create(CORE_EVENTS, self._wire(key, regarding, event, count))

    def _wire(self, key: Key, regarding: Ref, event: Event, count: int) -> JsonObject:
        stamp = format_timestamp(utc_now())
        involved = {
            "apiVersion": regarding.api_version,
            "kind": regarding.kind,
            "name": regarding.key.name,
            "namespace": regarding.key.namespace,
            "uid": regarding.uid,
        }
        return {
            "metadata": {"name": key.name, "namespace": key.namespace},
            "involvedObject": {name: value for name, value in involved.items() if value},
            "type": event.type,
            "reason": event.reason,
            "message": _shorten(event.message),
            "source": {"component": self._component},
            "reportingComponent": self._component,
            "reportingInstance": self._component,
            "count": count,
            "firstTimestamp": stamp,
            "lastTimestamp": stamp,
        }


class _Budgets:
    """A token bucket per object. The least recently used are dropped."""

    def __init__(self, bounds: Bounds) -> None:
        self._bounds = bounds
        self._left: OrderedDict[Ref, tuple[float, float]] = OrderedDict()

    def take(self, ref: Ref) -> bool:
        now = time.monotonic()
        left, since = self._left.pop(ref, (float(self._bounds.burst), now))
        left = min(float(self._bounds.burst), left + (now - since) / self._bounds.refill)
        granted = left >= 1.0
        self._left[ref] = (left - 1.0 if granted else left, now)
        if len(self._left) > self._bounds.objects:
            self._left.popitem(last=False)
        return granted


def _name(regarding: Ref, event: Event) -> str:
    parts = (regarding.kind, regarding.uid, event.type, event.reason, event.message)
    digest = hashlib.sha256("\0".join(parts).encode()).hexdigest()[:16]
    return f"{regarding.key.name[:230].rstrip('.-')}.{digest}"


def _shorten(message: str) -> str:
    data = message.encode()
    if len(data) <= _MAX_MESSAGE_BYTES:
        return message
    return data[: _MAX_MESSAGE_BYTES - 4].decode(errors="ignore") + " ..."
