"""The record of one run: what was declared, what the servers allowed, and which faults happened."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from tests.e2e.partitions.access import Access, Declared, Edit, access_of, with_edit


@dataclass(frozen=True)
class Edited:
    """An edit, recorded just before it is sent. `is_disturbed` if a fault delays its writes or their replies."""

    time: float
    edit: Edit
    is_disturbed: bool = False


@dataclass(frozen=True)
class Observed:
    """All access in Keystone and Pocket-ID, just after the write `cause`."""

    time: float
    access: frozenset[Access]
    cause: str = ""


@dataclass(frozen=True)
class Disturbance:
    """A fault that has ended. `hits` counts its dropped packets, held requests or frozen processes."""

    start: float
    end: float
    description: str
    hits: int


@dataclass(frozen=True)
class Term:
    """The time at which a replica was found to hold the Lease."""

    time: float
    replica: str


@dataclass(frozen=True)
class FinalState:
    """What remained at the end. The objects are those in Keystone and Pocket-ID, such as `domain corp`."""

    objects: tuple[str, ...] = ()
    owned_objects: tuple[str, ...] = ()
    unready: tuple[str, ...] = ()
    crashes: tuple[str, ...] = ()


@dataclass(frozen=True)
class Change:
    """One access that appeared or disappeared on its server."""

    time: float
    access: Access
    is_granted: bool
    cause: str


@dataclass
class History:
    """Times are seconds since the start. `interruption` says why the plan was not completed."""

    edits: list[Edited] = field(default_factory=list)
    observations: list[Observed] = field(default_factory=list)
    disturbances: list[Disturbance] = field(default_factory=list)
    terms: list[Term] = field(default_factory=list)
    final: FinalState = field(default_factory=FinalState)
    end: float = 0.0
    interruption: str = ""

    def declared_at(self, time: float) -> frozenset[Access]:
        declared: Declared = {}
        for edited in self.edits:
            if edited.time <= time:
                declared = with_edit(declared, edited.edit)

        return access_of(declared)

    def latest_access(self) -> frozenset[Access]:
        return self.observations[-1].access if self.observations else frozenset()

    def changes(self) -> Iterator[Change]:
        before: frozenset[Access] = frozenset()
        for observed in self.observations:
            for access in sorted(before ^ observed.access):
                yield Change(observed.time, access, access in observed.access, observed.cause)
            before = observed.access

    def timeline(self) -> str:
        lines = [(item.time, f"edit     {item.edit}") for item in self.edits]
        lines += [(item.time, f"leader   {item.replica}") for item in self.terms]
        for fault in self.disturbances:
            lines.append((fault.start, f"fault    {fault.description}"))
            lines.append((fault.end, f"repair   {fault.description} ({fault.hits} hits)"))
        for change in self.changes():
            lines.append(
                (change.time, f"{'granted' if change.is_granted else 'removed'}  {change.access} by {change.cause}")
            )

        lines.append((self.end, "end"))
        return "\n".join(f"{time:6.1f} {text}" for time, text in sorted(lines, key=lambda line: line[0]))
