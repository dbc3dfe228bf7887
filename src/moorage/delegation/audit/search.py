"""Find the audit events that involve given IDs."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from moorage.core.meta import JsonObject

from .coverage import Coverage
from .reader import Keys, Period, involved_ids, read_events


class SearchResult(NamedTuple):
    """`logged` has the required IDs that appear in any event."""

    events: list[JsonObject]
    logged: set[str]
    coverage: Coverage


def search_events(
    directories: Sequence[Path], key: Keys, period: Period, required: set[str], *, limit: int
) -> SearchResult:
    """Return the last `limit` events that involve every required ID, or all of them if `limit` is 0."""
    coverage = Coverage()
    matching: deque[JsonObject] = deque(maxlen=limit or None)
    logged: set[str] = set()

    for event in read_events(directories, key, period, coverage):
        found = required & involved_ids(event)
        logged |= found
        if found == required:
            matching.append(event)

    return SearchResult(list(matching), logged, coverage)
