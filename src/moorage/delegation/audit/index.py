"""The index of an audit directory, which lets a restore notice a missing or truncated file.

Its first line holds a random ID of the node. Each other line names an event that is on disk: the first of a file, or
one that announces a change. The index is not signed, because an added line can only make a restore refuse.
Retention replaces the lines of the files that it deletes with one line that holds the first day it kept.
"""

import fcntl
import os
import re
import uuid
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import date, datetime
from pathlib import Path
from typing import Final, NamedTuple

from moorage.process.files import write_atomic

INDEX_NAME: Final = ".index"
"""Hidden, so that the patterns of logrotate and log shippers do not match it."""
HEADER: Final = b"moorage audit index of node "
SEGMENT: Final = re.compile(r"\d{4}-\d\d-\d\d-[0-9a-f]{12}")
_LINE: Final = re.compile(rf"({SEGMENT.pattern}) (\d+) ([-\d]{{10}}T[\d:.]+\+00:00)\s*")
_KEPT_FROM: Final = re.compile(rb"kept from (\d{4}-\d\d-\d\d)\s*")
_TAIL_BYTES: Final = 4096


class Position(NamedTuple):
    """An event's place in the log. A segment is the sequence of events that one process wrote to one file."""

    segment: str
    seq: int
    time: datetime

    def __str__(self) -> str:
        return f"{self.segment} {self.seq} {self.time.isoformat()}"


def parse_positions(lines: Iterable[bytes]) -> list[Position]:
    """Skip the header, and any line that a crash cut off."""
    matches = filter(None, (_LINE.fullmatch(line.decode(errors="replace")) for line in lines))
    return [Position(match[1], int(match[2]), datetime.fromisoformat(match[3])) for match in matches]


def parse_kept_from(lines: Iterable[bytes]) -> date | None:
    """The day before which retention has deleted files, if it has."""
    matches = filter(None, map(_KEPT_FROM.fullmatch, lines))
    return max((date.fromisoformat(match[1].decode()) for match in matches), default=None)


def parse_node(header: bytes) -> str:
    return header.removeprefix(HEADER).decode(errors="replace").strip()


def append(directory: Path, positions: Iterable[Position] = ()) -> tuple[str, Position | None]:
    """Add to the index, creating it if needed. Return the node's ID and the position that was last before."""
    flags = os.O_RDWR | os.O_APPEND | os.O_CREAT
    with locked(directory), os.fdopen(os.open(directory / INDEX_NAME, flags, 0o600), "r+b", 0) as file:
        size = os.fstat(file.fileno()).st_size
        tail = os.pread(file.fileno(), _TAIL_BYTES, max(size - _TAIL_BYTES, 0))
        # A line starts with its newline, so that it is never joined to one that a crash cut off.
        text = (b"" if size else HEADER + uuid.uuid4().hex.encode()) + "".join(f"\n{at}" for at in positions).encode()
        if text:
            if file.write(text) != len(text):
                raise OSError(f"{INDEX_NAME} was written only in part")
            os.fdatasync(file.fileno())
        node = parse_node(os.pread(file.fileno(), len(HEADER) + 32, 0))
    return node, next(reversed(parse_positions(tail.splitlines())), None)


def segments_before(directory: Path, day: date) -> set[str]:
    """The indexed segments older than `day` that `prune` has not yet accounted for."""
    try:
        lines = (directory / INDEX_NAME).read_bytes().splitlines()
    except FileNotFoundError:
        return set()
    start = str(parse_kept_from(lines) or "")
    end = day.isoformat()
    old = parse_positions(line for line in lines if line < end.encode())
    return {at.segment for at in old if at.segment >= start}


def prune(directory: Path, day: date) -> None:
    """Record that the files before `day` are deleted, and drop their lines."""
    append(directory)
    with locked(directory):
        header, *lines = (directory / INDEX_NAME).read_bytes().splitlines()
        day = max(day, parse_kept_from(lines) or day)
        positions = parse_positions(lines)
        # The last line always stays, because the next file links to it.
        kept = [at for at in positions[:-1] if at.segment >= day.isoformat()] + positions[-1:]
        text = "".join(f"\n{line}" for line in (f"kept from {day}", *kept))
        write_atomic(directory / INDEX_NAME, header + text.encode())


@contextmanager
def locked(directory: Path) -> Iterator[None]:
    """Keep other processes from changing the index or the checkpoint."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)
