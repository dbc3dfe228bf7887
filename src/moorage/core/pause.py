"""The annotation that stops the reconciliation of a resource, so that a change made by hand stays."""

from collections.abc import Iterable
from datetime import datetime
from typing import Final

from .meta import JsonObject, annotations_of, is_terminating, key_of, text_at
from .timestamps import format_timestamp

PAUSE: Final = "moorage.internal/paused"
RESTORED: Final = "moorage.internal/restored"
"""Pauses a resource that was restored from a backup. On one machine, it also keeps the pods from starting."""
PAUSED: Final = "Paused"
"""The reason of Ready, and of the warning event."""


def is_paused(obj: JsonObject) -> bool:
    """Whether the object's annotation pauses its reconciliation.

    Any value but `false` pauses, because a misspelled request must not be ignored in an emergency.
    """
    annotations = annotations_of(obj)
    return RESTORED in annotations or str(annotations.get(PAUSE, "false")).lower() != "false"


def is_stopped_by_restore(workload: JsonObject | None) -> bool:
    """Whether a cluster's restore has created this workload without pods. The annotation has their former number."""
    return workload is not None and RESTORED in annotations_of(workload) and workload["spec"].get("replicas") == 0


def pause_message(obj: JsonObject, related: Iterable[JsonObject | None], *, is_command: bool = False) -> str:
    """Explain the pause of the object, or of a related one that it shares. Return "" if there is none."""
    paused = next((item for item in (obj, *related) if item is not None and is_paused(item)), None)
    if paused is None:
        return ""

    key = key_of(paused)
    who = "it" if paused is obj else f"{paused['kind']} {key.name}"
    if RESTORED in annotations_of(paused):
        return (
            f"{who} is paused, because it was restored and would write to an outside system;"
            " once the original has stopped, apply your current manifests and run `moorage resume --restored -f FOLDER`"
        )

    effect = "its deletion waits" if is_terminating(obj) else "nothing is checked, repaired or rotated"
    namespace = f" -n {key.namespace}" if key.namespace else ""
    resume = "" if is_command else f" or run `moorage resume {paused['kind']}/{key.name}{namespace}`"
    return f"{who} is paused, so {effect}; to continue, remove the annotation {PAUSE}{resume}"


def overdue_notice(obj: JsonObject, now: datetime) -> str:
    """Return a suffix for the message of a paused object that would otherwise have ended a role."""
    due = text_at(obj, "status", "nextExpiry")
    return f". A role expired at {due}, and stays until then" if due and due <= format_timestamp(now) else ""
