"""The rules that every history must keep. Each yields a sentence for each violation."""

from collections import Counter
from collections.abc import Iterator

from tests.e2e.partitions.access import BACKEND
from tests.e2e.partitions.history import Change, History

REPAIR_SECONDS = 120
"""The manual's bound of 90 seconds for a late request, and 30 for the reconciles on a busy machine."""


def removed_access_is_not_restored(history: History) -> Iterator[str]:
    """Only a late request may grant undeclared access. Any other such write comes from a stale cache."""
    for change in restorations(history):
        if not _may_be_late(history, change):
            yield f"{change.access} was granted at {change.time:.0f} s by {change.cause}, although it was not declared"


def restored_access_does_not_stay(history: History) -> Iterator[str]:
    """The time counts from the repair, and starts again after each further fault."""
    for change in restorations(history):
        until = _end_of_restoration(history, change)
        seconds = _longest_undisturbed(history, change.time, until)
        if seconds > REPAIR_SECONDS:
            yield f"{change.access} was restored at {change.time:.0f} s, and stayed for {seconds:.0f} s without a fault"


def declared_access_is_never_removed(history: History) -> Iterator[str]:
    for change in history.changes():
        if not change.is_granted and change.access in history.declared_at(change.time):
            yield f"{change.access} was removed at {change.time:.0f} s by {change.cause}, although it was declared"


def access_converges(history: History) -> Iterator[str]:
    declared, observed = history.declared_at(history.end), history.latest_access()
    yield from (f"{access} exists at the end, and is not declared" for access in sorted(observed - declared))
    yield from (f"{access} is declared at the end, and does not exist" for access in sorted(declared - observed))


def nothing_is_duplicated(history: History) -> Iterator[str]:
    for name, count in Counter(history.final.objects).items():
        if count > 1:
            yield f"{name} exists {count} times"


def every_object_has_an_owner(history: History) -> Iterator[str]:
    for name in sorted({*history.final.objects} - {*history.final.owned_objects}):
        yield f"{name} exists, and no resource owns it"


def every_resource_becomes_ready(history: History) -> Iterator[str]:
    """A deleted resource must be gone instead."""
    yield from history.final.unready


def no_replica_crashes(history: History) -> Iterator[str]:
    yield from history.final.crashes


def plan_is_completed(history: History) -> Iterator[str]:
    """An episode waits for takeovers and for the effect of edits, so this also limits their delay."""
    if history.interruption:
        yield history.interruption


def history_is_not_vacuous(history: History) -> Iterator[str]:
    if not history.disturbances:
        yield "no fault happened"
    yield from (f"this fault had no effect: {fault.description}" for fault in history.disturbances if not fault.hits)

    if len({term.replica for term in history.terms}) < 2:
        yield "the leader never changed"

    narrowed = {change.access.resource.kind for change in history.changes() if not change.is_granted}
    if BACKEND not in narrowed:
        yield "no access was removed in Keystone"
    if not narrowed - {BACKEND}:
        yield "no access was removed in Pocket-ID"


RULES = (
    removed_access_is_not_restored,
    restored_access_does_not_stay,
    declared_access_is_never_removed,
    access_converges,
    nothing_is_duplicated,
    every_object_has_an_owner,
    every_resource_becomes_ready,
    no_replica_crashes,
    plan_is_completed,
    history_is_not_vacuous,
)


def violations(history: History) -> dict[str, list[str]]:
    """Return the violations of each broken rule, by the rule's name."""
    return {rule.__name__: found for rule in RULES if (found := list(rule(history)))}


def restorations(history: History) -> list[Change]:
    """Return the grants of access that was not declared at that time."""
    grants = [change for change in history.changes() if change.is_granted]
    return [change for change in grants if change.access not in history.declared_at(change.time)]


def _may_be_late(history: History, change: Change) -> bool:
    """Whether a recent edit declared this access, and a fault disturbed its writes."""
    return any(
        edited.is_disturbed
        and edited.edit.resource == change.access.resource
        and change.access.right in edited.edit.after
        and 0 <= change.time - edited.time <= REPAIR_SECONDS
        for edited in history.edits
    )


def _end_of_restoration(history: History, restoration: Change) -> float:
    """Return the time at which the access was removed or declared again."""
    times = [change.time for change in history.changes() if change.access == restoration.access]
    times += [edited.time for edited in history.edits if restoration.access in history.declared_at(edited.time)]
    return min((time for time in times if time > restoration.time), default=history.end)


def _longest_undisturbed(history: History, start: float, end: float) -> float:
    longest = 0.0
    for fault in sorted(history.disturbances, key=lambda fault: fault.start):
        longest = max(longest, min(fault.start, end) - start)
        start = max(start, fault.end)

    return max(longest, end - start)
