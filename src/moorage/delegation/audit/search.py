"""Find the audit events that involve given IDs, in memory that does not grow with the log."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Final

from moorage.core.meta import JsonObject

from .coverage import Coverage
from .index import Position
from .reader import Keys, Period, involved_ids, read_events

_MAX_HELD: Final = 2000
"""A search for more events than this counts the matches first, and then reads the log again."""

Track = Callable[[Iterable[JsonObject]], Iterable[JsonObject]]
"""Wraps the events that are read, to show progress."""


@dataclass(slots=True)
class _LastPositions(Coverage):
    """Expects only the last known event of each segment. A search refuses any gap before it."""

    _last: dict[str, Position] = field(default_factory=dict)

    def expect(self, positions: Iterable[Position]) -> None:
        for at in positions:
            earlier = self._last.get(at.segment, at)
            self.expected.discard(earlier)
            self._last[at.segment] = max(earlier, at)
            self.expected.add(self._last[at.segment])


class Search:
    """Reads and verifies the files of a period. Its iterators raise RefusedError at an altered or missing event.

    Attributes:
        matches: how many events the latest search has matched so far, including those beyond its limit.
    """

    def __init__(self, directories: Sequence[Path], key: Keys, period: Period, track: Track = iter) -> None:
        self._directories = directories
        self._key = key
        self._period = period
        self._track = track
        self._coverage = _LastPositions()
        self.matches = 0

    def logged(self, ids: set[str]) -> set[str]:
        """Return those of the IDs that appear in any event."""
        found: set[str] = set()
        for event in self._track(self._read()) if ids else ():
            found |= ids & involved_ids(event)
            if found == ids:
                break
        return found

    def last(self, required: set[str], limit: int, *, quiet: bool = False) -> Iterator[JsonObject]:
        """Yield the last `limit` events that involve every required ID, or all of them if `limit` is 0.

        With `quiet`, no progress is shown once the first event has been yielded.
        """
        streaming = iter if quiet else self._track
        if not limit:
            yield from self._matches(required, streaming)
        elif limit <= _MAX_HELD:
            yield from deque(self._matches(required, self._track), limit)
        else:
            count = sum(1 for _ in self._matches(required, self._track))
            matches = self._matches(required, streaming)
            yield from islice(matches, max(0, count - limit), count)
            deque(matches, 0)  # verifies the rest

    def missing_segments(self) -> list[str]:
        """The segments of the period whose files are missing or truncated. Call it after `last` has ended."""
        return [name for name in self._coverage.unexplained_segments() if not self._period.excludes_file(Path(name))]

    def _matches(self, required: set[str], track: Track) -> Iterator[JsonObject]:
        self.matches = 0
        for event in track(self._read()):
            if not required or required <= involved_ids(event):
                self.matches += 1
                yield event

    def _read(self) -> Iterator[JsonObject]:
        self._coverage = _LastPositions()
        return read_events(self._directories, self._key, self._period, self._coverage)
