"""Compare the audit events that were read with those that are known to exist."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from pathlib import Path

from .checkpoint import Checkpoint
from .index import Position


@dataclass(slots=True)
class _Segment:
    complete_to: int = 0
    beyond: set[int] = field(default_factory=set)
    """Sequence numbers that were read after a gap."""
    resumptions: dict[int, tuple[str, datetime]] = field(default_factory=dict)
    """The place and time of each event whose predecessor had not been read."""

    def has(self, seq: int) -> bool:
        return seq <= self.complete_to or seq in self.beyond


@dataclass(slots=True)
class Coverage:
    """Filled in by the reader."""

    nodes: set[str] = field(default_factory=set)
    expected: set[Position] = field(default_factory=set)
    """Events that an index or a later file names."""
    indexed: set[str] = field(default_factory=set)
    """Segments whose changes are all in `expected`."""
    cut_off: dict[Path, tuple[str, int]] = field(default_factory=dict)
    """The segment and number of the event that would follow in each file that is empty or ends within a line."""
    kept_from: dict[Path, date] = field(default_factory=dict)
    """The day before which retention has deleted the files of a directory."""
    checkpoint: Checkpoint = field(default_factory=Checkpoint)
    """The checkpoints of all directories, merged."""
    processes: set[str] = field(default_factory=set)
    """The processes that wrote the events."""
    _directories: set[Path] = field(default_factory=set)
    _segments: dict[str, _Segment] = field(default_factory=lambda: defaultdict(_Segment))
    checkpoints: dict[Path, Checkpoint] = field(default_factory=dict)
    indexed_nodes: set[str] = field(default_factory=set)
    """The nodes whose index was read. It accounts for every file since the node's first start."""

    def expect(self, positions: Iterable[Position]) -> None:
        self.expected.update(positions)

    def note_directory(self, directory: Path) -> None:
        self._directories |= {directory, directory.resolve()}

    def has_log(self, directory: Path) -> bool:
        """Whether an event or an index was found in or below a directory."""
        return any(found.is_relative_to(top) for found in self._directories for top in (directory, directory.resolve()))

    def has_process(self, process_id: str, registration: int) -> bool:
        """Whether a process's directory was read, and not just a copy from before the given registration."""
        if process_id in self.checkpoint.processes:
            return self.checkpoint.processes[process_id] >= registration
        return process_id in self.processes

    def reaches(self, time: datetime) -> bool:
        """Whether an index starts before `time`. It then accounts for older files, which may have been deleted."""
        if any(day <= time.astimezone(UTC).date() for day in self.kept_from.values()):
            return True
        return any(at.time <= time and at.segment in self.indexed for at in self.expected)

    def add(self, at: Position, where: str) -> bool:
        """Note an event, and return False if it is a copy of one that was read before."""
        segment = self._segments[at.segment]
        if segment.has(at.seq):
            return False
        if not segment.has(at.seq - 1):
            segment.resumptions[at.seq] = where, at.time
        segment.beyond.add(at.seq)
        while segment.complete_to + 1 in segment.beyond:
            segment.complete_to += 1
            segment.beyond.remove(segment.complete_to)
        return True

    def gaps(self) -> Iterator[tuple[str, datetime]]:
        """Yield the place and time of each event whose predecessor is missing."""
        for segment in self._segments.values():
            yield from (after for seq, after in segment.resumptions.items() if not segment.has(seq - 1))

    def incomplete_segments(self, since: datetime | None = None) -> list[str]:
        """The segments that lack an event which is known to exist, oldest first."""
        known = sorted(at for at in self.expected if since is None or at.time >= since)
        return list(dict.fromkeys(at.segment for at in known if not self._segments[at.segment].has(at.seq)))

    def unexplained_segments(self) -> list[str]:
        """The incomplete segments that retention has not deleted."""
        retained = max(self.kept_from.values(), default=date.min).isoformat()
        return [name for name in self.incomplete_segments() if name >= retained]

    def losses(self, since: datetime) -> Iterator[str]:
        """Describe each missing part of the log that may hold a change made after `since`."""
        for directory, day in self.kept_from.items():
            if day > since.astimezone(UTC).date():
                yield f"delegation.audit_retention_days has deleted the events before {day} from {directory}"
        for where, time in self.gaps():
            if time >= since:
                yield f"the events before {where} are missing"
        for name in self.incomplete_segments(since):
            yield f"{name}.jsonl is missing or truncated"
        for path, (name, seq) in self.cut_off.items():
            # A crash cuts off only an unacknowledged event, but without an index that looks like any other truncation.
            if name not in self.indexed and name >= since.date().isoformat() and not self._segments[name].has(seq):
                yield f"{path} is truncated"
