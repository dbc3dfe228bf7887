"""Status conditions (metav1.Condition)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

Status = Literal["True", "False", "Unknown"]

NOT_OBSERVED: Final = -1
"""The default of `status.observedGeneration`, which a resource has until its first reconcile."""
DELETION_BLOCKED: Final = "DeletionBlocked"
"""The reason of a resource that stays Ready while its deletion waits for another resource."""


@dataclass(frozen=True, slots=True)
class Condition:
    """A condition. `merge` fills in an unset `observed_generation` and `last_transition_time`."""

    type: str
    status: Status
    reason: str
    message: str = ""
    observed_generation: int = 0
    last_transition_time: str = ""

    @property
    def is_true(self) -> bool:
        return self.status == "True"

    def predates(self, generation: int) -> bool:
        """Whether it was carried over from an earlier generation."""
        return 0 < self.observed_generation < generation

    def to_wire(self) -> dict[str, Any]:
        wire: dict[str, Any] = {
            "type": self.type,
            "status": self.status,
            "reason": self.reason,
            "message": self.message,
            "lastTransitionTime": self.last_transition_time,
        }
        if self.observed_generation:
            wire["observedGeneration"] = self.observed_generation
        return wire


def true(type_: str, reason: str, message: str = "") -> Condition:
    return Condition(type_, "True", reason, message)


def false(type_: str, reason: str, message: str = "") -> Condition:
    return Condition(type_, "False", reason, message)


def from_wire(stored: Iterable[Mapping[str, Any]] | None) -> tuple[Condition, ...]:
    return tuple(
        Condition(
            type=item["type"],
            status=item["status"],
            reason=item.get("reason", ""),
            message=item.get("message", ""),
            observed_generation=item.get("observedGeneration", 0),
            last_transition_time=item.get("lastTransitionTime") or "",
        )
        for item in stored or ()
    )


def find(conditions: Iterable[Condition], type_: str) -> Condition | None:
    for item in conditions:  # a hot path, where a generator would cost more than the search
        if item.type == type_:
            return item
    return None


def is_ready(obj: Mapping[str, Any]) -> bool:
    ready = find(from_wire((obj.get("status") or {}).get("conditions")), "Ready")
    return ready is not None and ready.is_true


def ready_reason(obj: Mapping[str, Any]) -> str:
    ready = find(from_wire((obj.get("status") or {}).get("conditions")), "Ready")
    return ready.reason if ready else ""


def for_new_object(status: Mapping[str, Any]) -> dict[str, Any]:
    """Prepare a saved status for an object whose generations may have started again. It is not Ready until checked."""
    kept = [{**item, "observedGeneration": 1} for item in status.get("conditions") or () if item["type"] != "Ready"]
    return {**status, "conditions": kept, "observedGeneration": NOT_OBSERVED}


def merge(
    stored: Sequence[Condition], desired: Sequence[Condition], *, generation: int, now: str
) -> tuple[Condition, ...]:
    """Return the conditions to store, in their stored order with new ones last. Types not in `desired` are dropped.

    `lastTransitionTime` becomes `now` only where the status changes.
    """
    by_type = {item.type: item for item in desired}
    ordered = [item.type for item in stored if item.type in by_type]
    ordered += [item.type for item in desired if item.type not in ordered]
    before = {item.type: item for item in stored}
    merged = []
    for type_ in ordered:
        want = by_type[type_]
        old = before.get(type_)
        same = old is not None and old.status == want.status and bool(old.last_transition_time)
        since = old.last_transition_time if same and old is not None else now
        observed = want.observed_generation or generation
        merged.append(Condition(type_, want.status, want.reason, want.message, observed, since))
    return tuple(merged)


def for_generation(conditions: Sequence[Condition], generation: int, cause: str = "") -> tuple[Condition, ...]:
    """Make Ready False while a True condition predates the generation.

    A failed lookup keeps a stored condition, which says nothing about an edit that was made since.
    """
    carried = [item.type for item in conditions if item.is_true and item.predates(generation)]
    if not carried:
        return tuple(conditions)

    cause = cause or f"{', '.join(carried)} could not be checked"
    message = f"generation {generation} is not known to be in effect: {cause}"
    pending = false("Ready", "NotAllReady", message)
    return tuple(pending if item.type == "Ready" and item.is_true else item for item in conditions)


def aggregate(conditions: Sequence[Condition], required: Sequence[str]) -> Condition:
    """Derive Ready from the required conditions, naming the first one that is not True."""
    for type_ in required:
        item = find(conditions, type_)
        if item is None:
            return false("Ready", "NotAllReady", f"{type_} is not known yet")
        if not item.is_true:
            cause = f"{type_}: {item.reason}"
            return false("Ready", "NotAllReady", f"{cause}: {item.message}" if item.message else cause)
    return true("Ready", "AllReady", "all conditions are True")


def first_cause(ready: Condition, conditions: Iterable[Condition]) -> Condition | None:
    """Return the condition that `aggregate` named. Every release has stored its type at the start of the message."""
    return find(conditions, ready.message.partition(":")[0])
