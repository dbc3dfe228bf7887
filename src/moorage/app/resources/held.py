"""Find the held change of a resource that a command can force."""

import re
from typing import Final

from moorage.core import conditions
from moorage.core.edits import CHANGE_HELD_BACK, FORCE_ROLLOUT, HeldChange, held_change_of
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, key_of, status_of

_REVISION: Final = re.compile(rf"{re.escape(FORCE_ROLLOUT)}=([\w-]+)")


def held_change(obj: JsonObject) -> HeldChange:
    """Return the change that is held back now and can be forced, or raise RefusedError."""
    subject = f"{obj['kind']} {key_of(obj)}"
    status = status_of(obj)
    if status.get("observedGeneration", 0) < obj["metadata"].get("generation", 0):
        raise RefusedError(subject, "its latest change has not been reconciled yet", "Try again in a moment")

    held = held_change_of(obj)
    if held is None and "health" not in status:
        held = _from_older_operator(status)

    if held is None:
        raise RefusedError(subject, "no change is held back", "Apply the change first, and read its outcome")
    if not held.revision:
        why = f"this change cannot be forced: {held.message}"
        raise RefusedError(subject, why, "Fix the cause, or revert the edit")
    return held


def _from_older_operator(status: JsonObject) -> HeldChange | None:
    """Derive the held change from the conditions of a status that an older operator wrote.

    Releases up to 0.4 store neither `health` nor `heldChange`, and give the revision only in a message.
    """
    failing = [item for item in conditions.from_wire(status.get("conditions")) if not item.is_true]
    for item in sorted(failing, key=lambda item: item.type == "Ready"):  # Ready only repeats its cause
        # The controller's sentence comes last, after any text from a directory or a manifest.
        if revisions := _REVISION.findall(item.message):
            return HeldChange(item.reason, revisions[-1], item.message)

    unforceable = [item for item in failing if item.reason == CHANGE_HELD_BACK]
    return HeldChange(CHANGE_HELD_BACK, "", unforceable[0].message) if unforceable else None
