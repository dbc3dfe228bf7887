"""Read audit files and verify their signatures and sequence numbers.

Events are identified by content, not file name.
"""

import heapq
import hmac
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import chain, islice
from pathlib import Path
from typing import Final

import orjson

from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject

from . import index
from .checkpoint import CHECKPOINT_NAME, CHECKPOINT_START, Checkpoint
from .coverage import Coverage
from .files import MIDNIGHT_MARGIN, find_files, read_lines
from .log import FORMAT, signature

type Keys = bytes | Sequence[bytes]
"""One audit key, or several if the master key was rotated."""

_EVENT_MARK: Final = b"schemas.dmtf.org/cloud/audit"
_BINARY: Final = re.compile(rb"[\x00-\x08\x0e-\x1a]|^-----BEGIN (PGP MESSAGE|AGE)")
_INDEX_CHUNK_LINES: Final = 10_000
_STORE_STARTS: Final = (b"SQLite format 3", b'{"moorage_delegation_backup"')


@dataclass(frozen=True, slots=True)
class Period:
    """The times from `since` up to, but not including, `until`. None leaves an end open."""

    since: datetime | None = None
    until: datetime | None = None

    def includes(self, event: JsonObject) -> bool:
        time = datetime.fromisoformat(event["eventTime"])
        return (self.since is None or self.since <= time) and (self.until is None or time < self.until)

    def excludes_file(self, path: Path) -> bool:
        """Whether a file is named after a day outside the period. A file with another name may hold any day."""
        if not index.SEGMENT.match(path.name):
            return False
        day = path.name[:10]
        too_old = self.since and day < self.since.astimezone(UTC).date().isoformat()
        too_new = self.until and day > (self.until + MIDNIGHT_MARGIN).astimezone(UTC).date().isoformat()
        return bool(too_old or too_new)


_ALWAYS: Final = Period()


def read_events(
    directories: Iterable[Path], key: Keys, period: Period = _ALWAYS, coverage: Coverage | None = None
) -> Iterator[JsonObject]:
    """Yield the events of one or more nodes in time order. Raise RefusedError if one is altered or leaves a gap."""
    coverage = coverage or Coverage()
    yield from filter(period.includes, read_available(directories, key, coverage, period))
    for where, _ in coverage.gaps():
        raise RefusedError(where, "the events before this one are missing", "Add the rotated file that holds them")


def read_available(
    directories: Iterable[Path], key: Keys, coverage: Coverage, period: Period = _ALWAYS
) -> Iterator[JsonObject]:
    """Yield each event once. Raise RefusedError at an altered or unreadable one, and leave gaps to `coverage`."""
    visited: set[Path] = set()
    days = defaultdict(list)
    for path in chain.from_iterable(find_files(directory, visited) for directory in directories):
        if not period.excludes_file(path) and (segment := _inspect(path, key, coverage)) is not None:
            days[segment[:10]].append(_read_file(path, segment, key, coverage))
    for day in sorted(days):
        yield from heapq.merge(*days[day], key=lambda event: event["eventTime"])


def details(event: JsonObject) -> JsonObject:
    """The delegation-specific part of an event."""
    content: JsonObject = event["attachments"][0]["content"]
    return content


def involved_ids(event: JsonObject) -> set[str]:
    """The IDs of the grant, users and client that an event concerns."""
    content = details(event)
    ids = (event["initiator"]["id"], event["target"]["id"], content.get("grant_id"), content.get("grantor_user_id"))
    return set(filter(None, (*ids, *content.get("actor", {}).values())))


def _inspect(path: Path, key: Keys, coverage: Coverage) -> str | None:
    """Return the first segment of an audit file, or None for any other file that cannot hide events."""
    with closing(read_lines(path)) as lines:
        first = next(lines, b"")
        if first.startswith(index.HEADER):
            _read_index(path, first, lines, coverage)
            return None

        if first.startswith(CHECKPOINT_START) or path.name == CHECKPOINT_NAME:
            coverage.checkpoints[path] = Checkpoint.parse(first, path)
            coverage.checkpoint.merge(coverage.checkpoints[path])
            return None
        if first.startswith(_STORE_STARTS) or path.name.endswith(("-wal", "-shm")):
            return None

        named = index.SEGMENT.search(path.name)
        is_log = bool(named) or ".jsonl" in path.name or _EVENT_MARK in first
        if is_log and first.startswith(b"{") and first.endswith(b"\n"):
            return str(_verify(first, f"{path}:1", key)["segment"])
        if is_log and first[:1] in b"{" and not first.endswith(b"\n"):
            return named[0] if named else path.name
        if is_log or any(_EVENT_MARK in line or _BINARY.search(line) for line in chain([first], lines)):
            raise RefusedError(
                f"{path}:1",
                "is not an audit event, in plain text or compressed with gzip, bzip2, xz or zstd",
                "Unpack or decrypt the file, or move it away if it holds no events",
            )

    return None


def _read_index(path: Path, header: bytes, lines: Iterator[bytes], coverage: Coverage) -> None:
    node = index.parse_node(header)
    coverage.nodes.add(node)
    coverage.indexed_nodes.add(node)
    coverage.note_directory(path.parent)

    while entries := list(islice(lines, _INDEX_CHUNK_LINES)):
        if day := index.parse_kept_from(entries):
            coverage.kept_from[path.parent] = max(day, coverage.kept_from.get(path.parent, day))

        positions = index.parse_positions(entries)
        coverage.expect(positions)
        coverage.indexed.update(at.segment for at in positions)


def _read_file(path: Path, segment: str, key: Keys, coverage: Coverage) -> Iterator[JsonObject]:
    latest: dict[str, tuple[int, str]] = {}
    line = b""

    for number, line in enumerate(read_lines(path), 1):
        if not line.endswith(b"\n"):
            break  # still being written, or cut by a crash before it was acknowledged

        where = f"{path}:{number}"
        event = _verify(line, where, key)
        segment = event["segment"]
        seq = event["seq"]
        if segment in latest and seq <= latest[segment][0]:
            raise RefusedError(latest[segment][1], "events were reordered", "Use an intact copy of the file")
        latest[segment] = seq, where

        if "node" in event:
            coverage.nodes.add(event["node"])
            coverage.processes.add(event["observer"]["id"])
            coverage.expect(index.parse_positions([event["follows"].encode()]))
        if coverage.add(index.Position(segment, seq, datetime.fromisoformat(event["eventTime"])), where):
            yield event

    if latest:
        coverage.note_directory(path.parent)
    if not line.endswith(b"\n"):
        coverage.cut_off[path] = segment, latest[segment][0] + 1 if latest else 1


def _verify(line: bytes, where: str, key: Keys) -> JsonObject:
    try:
        event: JsonObject = orjson.loads(line)
        if event["format"] > FORMAT:
            raise InputError(where, "the event was written by a newer release", "Upgrade Moorage")
        claimed = event.pop("signature")
        keys = [key] if isinstance(key, bytes) else key
        if any(hmac.compare_digest(claimed, signature(event, each)) for each in keys):
            return event | {"signature": claimed}
    except ValueError, KeyError, TypeError:
        pass
    fix = "Use an intact copy, or put the key of that time back as the first line of the key file"
    raise RefusedError(where, "the event was altered, or signed with another master key", fix)
