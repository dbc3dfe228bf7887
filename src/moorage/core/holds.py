"""Decide whether an edit is held back or forced (ADR 0032).

A *check* is a pure function from a kind's facts to its objections. An objection is a `HeldChange`, whose `revision`
says what a force must cover. No check looks at the annotation that forces, and each kind lists its checks in order.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

from .edits import FORCE_ROLLOUT, REVISION_SEPARATOR, Edit, HeldChange, combined, revision_of

type Annotations = Mapping[str, str] | None
type Check[Facts] = Callable[[Facts], HeldChange | Iterable[HeldChange] | None]
type Checks[Facts] = Sequence[Check[Facts]]

_UNTESTED: Final = HeldChange("TestInconclusive", "", "the change has not been tested yet")


def unless_forced(objection: HeldChange | None, annotations: Annotations) -> HeldChange | None:
    """Return the objection if it holds the edit back, or None if there is none or the user has forced it.

    An objection of several parts is forced only if each part is.
    """
    if objection is None or objection.needs_job:
        return objection

    forced = set(requested_force(annotations).split(REVISION_SEPARATOR)) - {""}  # so no force covers an empty revision

    def is_covered(part: HeldChange) -> bool:
        names_its_revision = forced.issuperset(part.revision.split(REVISION_SEPARATOR))
        return names_its_revision or not forced.isdisjoint(part.also_forced_by)

    return None if all(map(is_covered, objection.each)) else objection


def objections[Facts](checks: Checks[Facts], facts: Facts) -> Iterator[HeldChange]:
    """Run the checks in their order."""
    for check in checks:
        found = check(facts)
        yield from (found,) if isinstance(found, HeldChange) else found or ()


def held_change[Facts](checks: Checks[Facts], facts: Facts, annotations: Annotations) -> HeldChange | None:
    """Join the objections that are not forced, for `status.heldChange`. The first one gives the cause."""
    return combined(unless_forced(item, annotations) for item in objections(checks, facts))


def first_hold[Facts](checks: Checks[Facts], facts: Facts, annotations: Annotations) -> HeldChange | None:
    """Return the first objection that is not forced, for checks that make sense only once the earlier ones pass."""
    return next((item for item in objections(checks, facts) if unless_forced(item, annotations)), None)


def untested(revision: str, *also_forced_by: str) -> HeldChange:
    """Build the objection to a change whose test has not run. Forcing it saves the test's requests."""
    return _UNTESTED._replace(revision=revision, also_forced_by=also_forced_by)


def requested_force(annotations: Annotations) -> str:
    """Return the annotation's text. Outside this module it is only passed on, as to a Job that judges by itself."""
    return (annotations or {}).get(FORCE_ROLLOUT, "")


def has_force(annotations: Annotations) -> bool:
    """Whether the annotation is set, for a file that may not set it. This never shows that a change is forced."""
    return bool(requested_force(annotations))


def held_warnings(edits: Sequence[Edit], annotations: Annotations = None) -> list[str]:
    """Build the admission warnings for edits that the controller holds back, unless the annotations force them.

    Admission compares with the stored object, not with the running pods, so it may take a revert for an edit.
    """
    revision = revision_of(edits)
    outcome = "the change is forced, and will be rolled out"
    if unless_forced(untested(revision), annotations):
        force = f"{FORCE_ROLLOUT}={revision}"
        outcome = f"unless it is a revert, the change is held back until forced with the annotation {force}"
    return [f"{edit}; {outcome}" for edit in edits]
