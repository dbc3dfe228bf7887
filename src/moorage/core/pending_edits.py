"""Report an edit as pending until its resource is Ready, so that nobody takes a removal of access for done.

The reconciler does this for every kind, whatever holds the edit up.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from .conditions import Condition, find

_NOTICE: Final = " (the latest edit may still be pending, including any removal of access)"
"""Later reconciles recognize a pending edit by this text in the stored condition."""


def with_pending_notice(
    desired: Sequence[Condition], stored: Sequence[Condition], *, edited: bool
) -> Sequence[Condition]:
    """Add the notice to a Ready that is not True. `edited` means that the stored status is for an older generation."""
    ready = find(desired, "Ready")
    if ready is None or ready.is_true or pending_notice(ready):
        return desired

    if not edited and not pending_notice(find(stored, "Ready")):
        return desired

    return [replace(item, message=item.message + _NOTICE) if item is ready else item for item in desired]


def pending_notice(ready: Condition | None) -> str:
    """Return the notice if the condition has it, or else an empty string."""
    return _NOTICE if ready is not None and ready.message.endswith(_NOTICE) else ""


def without_notice(message: str) -> str:
    return message.removesuffix(_NOTICE)
