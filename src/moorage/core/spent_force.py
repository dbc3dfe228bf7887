"""End a force once a later edit has rolled out, so that the same mistake is held again if it returns.

Only `moorage force-rollout` marks a force in this way. One that a manifest declares would come back with the next sync.
"""

from typing import Final

from . import conditions
from .edits import FORCE_ROLLOUT, held_change_of
from .meta import JsonObject, annotations_of, status_of

FORCED_AT: Final = "moorage.internal/forced-at"
"""The generation and the revision that the command forced."""

WITHOUT_FORCE: Final = {FORCE_ROLLOUT: None, FORCED_AT: None}


def force_annotations(obj: JsonObject, revision: str) -> dict[str, str]:
    return {FORCE_ROLLOUT: revision, FORCED_AT: f"{obj['metadata']['generation']}/{revision}"}


def is_force_spent(obj: JsonObject) -> bool:
    """Whether the command's force belongs to an earlier spec, and the current one has rolled out."""
    annotations = annotations_of(obj)
    forced_generation, _, revision = annotations.get(FORCED_AT, "").partition("/")
    is_from_command = revision == annotations.get(FORCE_ROLLOUT)
    if not is_from_command:
        return False

    generation = obj["metadata"]["generation"]
    status = status_of(obj)
    if forced_generation == str(generation) or status.get("observedGeneration") != generation:
        return False

    ready = conditions.find(conditions.from_wire(status.get("conditions")), "Ready")
    return ready is not None and ready.is_true and held_change_of(obj) is None
