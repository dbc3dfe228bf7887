"""Choose which waiting key a worker takes next.

Changes go before background work, such as resyncs. Within each priority, the remote servers take turns, and the keys of
one server are served in order of arrival.
"""

import sys
from collections import Counter, OrderedDict
from dataclasses import dataclass
from enum import IntEnum
from typing import Final, NamedTuple

from moorage.core.meta import Key

CHANGES_IN_A_ROW: Final = 10
"""After this many changes, waiting background work gets one turn, so that it never starves."""


class Priority(IntEnum):
    BACKGROUND = 0
    CHANGE = 1


class Item(NamedTuple):
    """`server` names the remote server that the key's reconcile calls, or is empty. `since` is its arrival time."""

    key: Key
    priority: Priority
    server: str
    since: float


@dataclass(frozen=True, slots=True)
class Limits:
    """The most keys of one server that are processed at once: in all, and in the background."""

    per_server: int = sys.maxsize
    background: int = sys.maxsize

    @classmethod
    def for_workers(cls, workers: int) -> Limits:
        """Derive the limits from the number of workers.

        A server that hangs leaves a quarter of the workers to the others. Background work leaves half.
        """
        return cls(per_server=max(1, workers * 3 // 4), background=max(1, workers // 2))


class Backlog:
    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._items: dict[Key, Item] = {}
        self._lanes: dict[Priority, dict[str, OrderedDict[Key, None]]] = {priority: {} for priority in Priority}
        self._running: dict[Priority, Counter[str]] = {priority: Counter() for priority in Priority}
        self._changes_in_a_row = 0

    def __len__(self) -> int:
        return len(self._items)

    def get(self, key: Key) -> Item | None:
        return self._items.get(key)

    def put(self, item: Item) -> None:
        """Add an item, or replace the one that has its key."""
        if item.key in self._items:
            self._remove(self._items[item.key])

        self._items[item.key] = item
        self._lanes[item.priority].setdefault(item.server, OrderedDict())[item.key] = None

    def peek(self) -> Item | None:
        """Return the item to process next, or None if none may start now."""
        if self._changes_in_a_row >= CHANGES_IN_A_ROW:
            return self._first(Priority.BACKGROUND) or self._first(Priority.CHANGE)
        return self._first(Priority.CHANGE) or self._first(Priority.BACKGROUND)

    def start(self, item: Item) -> None:
        """Remove the item that `peek` returned, and count it as running until `finish`."""
        self._remove(item)
        self._running[item.priority][item.server] += 1

        lane = self._lanes[item.priority]
        if item.server in lane:
            lane[item.server] = lane.pop(item.server)  # the other servers go first

        overtook = item.priority is Priority.CHANGE and self._lanes[Priority.BACKGROUND]
        self._changes_in_a_row = self._changes_in_a_row + 1 if overtook else 0

    def finish(self, item: Item) -> None:
        running = self._running[item.priority]
        running[item.server] -= 1
        if not running[item.server]:
            del running[item.server]

    def clear(self) -> None:
        self._items.clear()
        for lane in self._lanes.values():
            lane.clear()

    def _first(self, priority: Priority) -> Item | None:
        for server, keys in self._lanes[priority].items():
            if self._has_room(priority, server):
                return self._items[next(iter(keys))]
        return None

    def _has_room(self, priority: Priority, server: str) -> bool:
        changes = self._running[Priority.CHANGE]
        background = self._running[Priority.BACKGROUND][server]
        if server and changes[server] + background >= self._limits.per_server:
            return False
        if priority is Priority.CHANGE:
            return True

        # All workers share one thread, so each further reconcile slows down a change that is in progress.
        return background < (1 if changes else self._limits.background)

    def _remove(self, item: Item) -> None:
        del self._items[item.key]

        lane = self._lanes[item.priority]
        del lane[item.server][item.key]
        if not lane[item.server]:
            del lane[item.server]
