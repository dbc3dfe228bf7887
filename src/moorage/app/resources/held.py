"""Find the held change of a resource that a command can force."""

from moorage.core.edits import HeldChange, held_change_of
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, key_of, status_of


def held_change(obj: JsonObject) -> HeldChange:
    """Return the change that is held back now and can be forced, or raise RefusedError."""
    subject = f"{obj['kind']} {key_of(obj)}"
    status = status_of(obj)
    if status.get("observedGeneration", 0) < obj["metadata"].get("generation", 0):
        raise RefusedError(subject, "its latest change has not been reconciled yet", "Try again in a moment")

    held = held_change_of(obj)
    if held is None:
        raise RefusedError(subject, "no change is held back", "Apply the change first, and read its outcome")
    if not held.revision:
        why = f"this change cannot be forced: {held.message}"
        raise RefusedError(subject, why, "Fix the cause, or revert the edit")
    return held
