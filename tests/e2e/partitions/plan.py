"""Derives a history's faults and edits from its seed, before anything runs."""

import random
from dataclasses import dataclass
from enum import Enum

from tests.e2e.partitions.access import (
    BACKEND,
    CLIENT,
    GROUP,
    OPTIONAL_RIGHTS,
    USER,
    Declared,
    Edit,
    Resource,
    creation,
    possible_grants,
    possible_removals,
    with_edit,
)
from tests.real.firewall import Direction


class Fault(Enum):
    STANDBY_CUT = "the standby is cut off from the API server, and then takes over"
    LEADER_CUT = "the leader is cut off from the API server, and later leads again"
    LEADER_FROZEN = "the leader is frozen, and later leads again"
    SILENT_WATCHES = "the leader's watches go silent"
    PACKET_LOSS = "both replicas lose a share of their packets to the API server"
    LATE_PACKETS = "the leader's writes are dropped, and TCP delivers them later"
    SLOW_PROXY = "the leader's writes wait in a proxy"
    LOST_REPLIES = "the replies to the leader's writes are dropped"


class Exit(Enum):
    """How a leader loses its Lease."""

    STOP = "stopped"
    KILL = "killed"
    FREEZE = "frozen"
    CUT = "cut off from the API server"


STALE_TAKEOVERS = (Fault.STANDBY_CUT, Fault.LEADER_CUT, Fault.LEADER_FROZEN)
UNANSWERED_WRITES = (Fault.LATE_PACKETS, Fault.SLOW_PROXY, Fault.LOST_REPLIES)
DEGRADED_WATCHES = (Fault.SILENT_WATCHES, Fault.PACKET_LOSS)

_SECONDS = {
    Fault.STANDBY_CUT: (28, 70),
    Fault.LEADER_CUT: (28, 70),
    Fault.LEADER_FROZEN: (5, 30),
    Fault.SILENT_WATCHES: (0, 0),
    Fault.PACKET_LOSS: (15, 25),
    Fault.LATE_PACKETS: (23, 23),
    Fault.SLOW_PROXY: (35, 55),
    Fault.LOST_REPLIES: (25, 35),
}
"""The range of each fault's least duration.

TCP resends after about 13, 26, 52 and 105 seconds. A watch therefore stays behind for a while after a cut of 28 or 55
seconds. A write that is dropped for 23 seconds arrives after a takeover, and before the operator stops resending it.
"""

DEFAULT_SEEDS = range(1, 21)
INITIAL_EDITS = (
    creation(Resource(BACKEND, "corp"), "admin", "reader"),
    creation(Resource(BACKEND, "partners"), "admin", "member"),
    creation(Resource(USER, "ann"), "admin", "enabled"),
    creation(Resource(USER, "ben"), "enabled"),
    creation(Resource(USER, "cy"), "admin", "enabled"),
    creation(Resource(GROUP, "staff"), "ann"),
    creation(Resource(CLIENT, "wiki")),
)


@dataclass(frozen=True)
class Episode:
    """One fault, and the edits during it.

    Args:
        grants: come first. They are the writes that a fault in `UNANSWERED_WRITES` disturbs.
        removals: come once the grants are in effect, or have been sent.
        exit: None if the leader is left running.
        direction: of a cut from the API server.
    """

    fault: Fault
    seconds: int
    grants: tuple[Edit, ...]
    removals: tuple[Edit, ...]
    exit: Exit | None = None
    direction: Direction = Direction.BOTH


def plan_of(seed: int) -> list[Episode]:
    """Return one episode of each family of faults. Six consecutive seeds cover every fault."""
    chance = random.Random(seed)
    faults = [
        STALE_TAKEOVERS[seed % len(STALE_TAKEOVERS)],
        UNANSWERED_WRITES[seed // 2 % len(UNANSWERED_WRITES)],
        DEGRADED_WATCHES[seed % len(DEGRADED_WATCHES)],
    ]
    chance.shuffle(faults)

    editor = _Editor(chance)
    return [_episode(fault, editor, chance) for fault in faults]


def stale_standby_plan() -> list[Episode]:
    """Return the simplest plan in which a takeover can restore access. The standby's watches lag by 40 seconds."""
    corp, _, _, _, cy, *_ = INITIAL_EDITS
    removals = (Edit(corp.resource, corp.after, corp.after - {"admin"}), cy.reverted())
    return [Episode(Fault.STANDBY_CUT, 62, (), removals, Exit.STOP)]


def _episode(fault: Fault, editor: _Editor, chance: random.Random) -> Episode:
    grants = editor.grants()
    removals = editor.withdrawals(grants) if fault in UNANSWERED_WRITES else editor.removals()
    seconds = chance.randint(*_SECONDS[fault])
    return Episode(fault, seconds, grants, removals, chance.choice(_exits(fault)), chance.choice(list(Direction)))


def _exits(fault: Fault) -> tuple[Exit | None, ...]:
    if fault in STALE_TAKEOVERS:
        return Exit.STOP, Exit.STOP, Exit.KILL  # after a stop, the caches have the least time to catch up
    if fault in UNANSWERED_WRITES:
        return None, Exit.KILL, Exit.FREEZE, Exit.CUT
    return (None,)


class _Editor:
    """Chooses edits that are valid after the earlier ones."""

    def __init__(self, chance: random.Random):
        self._chance = chance
        self._created = 0
        self._declared: Declared = {}
        for edit in INITIAL_EDITS:
            self._apply(edit)

    def grants(self) -> tuple[Edit, ...]:
        """Widen one resource of each kind, or create one."""
        return tuple(self._apply(self._grant(kind)) for kind in OPTIONAL_RIGHTS)

    def removals(self) -> tuple[Edit, ...]:
        """Narrow or delete up to two resources of each kind."""
        edits = []
        for kind in OPTIONAL_RIGHTS:
            resources = [item for item in self._resources(kind) if any(possible_removals(self._declared, item))]
            for resource in self._chance.sample(resources, min(len(resources), 2)):
                edits.append(self._apply(self._chance.choice([*possible_removals(self._declared, resource)])))

        return tuple(edits)

    def withdrawals(self, grants: tuple[Edit, ...]) -> tuple[Edit, ...]:
        """Revert all grants but one in Pocket-ID, which a repeated write could duplicate.

        A new group always stays. The manual says that a late request can leave a deleted group behind, without members.
        """
        new_groups = [edit for edit in grants if edit.resource.kind == GROUP and not edit.before]
        kept = self._chance.choice(new_groups or [edit for edit in grants if edit.resource.kind != BACKEND])
        return tuple(self._apply(edit.reverted()) for edit in grants if edit is not kept)

    def _grant(self, kind: str) -> Edit:
        edits = [edit for resource in self._resources(kind) for edit in possible_grants(self._declared, resource)]
        if edits and self._chance.random() < 2 / 3:
            return self._chance.choice(edits)

        self._created += 1
        return creation(Resource(kind, f"new-{self._created}"), *OPTIONAL_RIGHTS[kind])

    def _resources(self, kind: str) -> list[Resource]:
        return [resource for resource in self._declared if resource.kind == kind]

    def _apply(self, edit: Edit) -> Edit:
        self._declared = with_edit(self._declared, edit)
        return edit
