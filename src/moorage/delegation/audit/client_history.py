"""Find a client's last state. Each change names the state that it replaced, so no clock is needed to order them."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from moorage.delegation.clients.models import Client

type State = Client | None


@dataclass(slots=True)
class ClientChange:
    old: State
    new: Client
    outcome: str
    in_backup: bool | None = None
    """None for a change that was logged without an ID."""


def last_state(stored: State, changes: Sequence[ClientChange]) -> tuple[State, bool]:
    """Return a client's last known state, and whether an unbroken chain of changes from the backup confirms it."""
    changes = [change for change in changes if change.outcome != "failure"]
    if stored and stored.deleted_at:
        return stored, True
    if deleted := next((change.new for change in changes if change.new.deleted_at), None):
        return deleted, True

    reachable = _reachable(stored, ((change.old, change.new) for change in changes if not change.in_backup))
    later = _after_backup(stored, changes, reachable)
    applied, unconfirmed = _split_by_outcome(stored, later)

    # A chain leaves every state as often as it enters it, except for its last one.
    entered = Counter([stored, *(change.new for change in applied)])
    ends = entered - Counter(change.old for change in applied)
    last = max(filter(None, ends), key=lambda client: client.updated_at, default=None)

    has_fork = ends.total() > 1
    has_gap = any(change.old not in reachable for change in later)
    may_continue = any(change.old == last for change in unconfirmed)
    # Without an ID, a change that returns to the stored state may be on either side of the backup.
    is_ambiguous = any(change.in_backup is None and change.new == stored for change in later)
    return last, not (has_fork or has_gap or may_continue or is_ambiguous)


def _after_backup(stored: State, changes: Sequence[ClientChange], reachable: set[State]) -> list[ClientChange]:
    ancestors = _reachable(stored, ((change.new, change.old) for change in changes))

    def is_later(change: ClientChange) -> bool:
        if change.in_backup is not None:
            return not change.in_backup
        if stored is None or change.old in reachable:
            return True
        # Nothing links it to the backup, so it cannot be replayed. If it looks newer, it shows a gap.
        return change.new not in ancestors and change.new.updated_at >= stored.updated_at

    return list(filter(is_later, changes))


def _split_by_outcome(stored: State, changes: Sequence[ClientChange]) -> tuple[list[ClientChange], list[ClientChange]]:
    """Return the applied and the unconfirmed changes. A change was applied if another one starts from its result."""
    applied = [change for change in changes if change.outcome == "success"]
    unexplained = {change.old for change in changes} - {stored, *(change.new for change in applied)}

    unconfirmed = []
    for change in changes:
        if change.new in unexplained:
            unexplained.remove(change.new)
            applied.append(change)
        elif change.outcome != "success":
            unconfirmed.append(change)
    return applied, unconfirmed


def _reachable(start: State, steps: Iterable[tuple[State, State]]) -> set[State]:
    successors = defaultdict(list)
    for source, target in steps:
        successors[source].append(target)

    found = set()
    queue = [start]
    while queue:
        state = queue.pop()
        found.add(state)
        queue += successors.pop(state, ())
    return found
