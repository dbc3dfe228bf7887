"""The rules of deletion that groups, APIs and users have in common.

Enters: a snapshot of a terminating resource. Leaves: what it waits for, Released, or None for "go on". Pure. Source: spec/pocketid.md 3.13; ADR 0019.
"""

from __future__ import annotations

from typing import Any

from moorage.core.outcome import Waiting
from moorage.runtime.room import Event, Released

from .references import LEAVE
from .sibling import BLOCKED, BLOCKED_POLL, Answer, Sibling, instance_is_ready, look_worked, server_can_be_asked


def no_client_refers(seen: Sibling[Any, Any]) -> Answer:
    """The object stays whole until the last client lets go."""
    if not seen.referring:
        return None
    message = f"deletion waits until these PocketIDOIDCClients name it no more: {', '.join(seen.referring)}"
    return Waiting(BLOCKED, message, after=BLOCKED_POLL, keep=True)


def may_be_unfinished(seen: Sibling[Any, Any]) -> bool:
    """Whether a counterpart may be there although the status has no id: the instance is written down before anything is made."""
    bound = seen.resource.status.instance is not None and seen.bond.instance is not None
    return bound and seen.known is None and not (seen.bond.leaves or seen.gone or seen.retains)


def what_was_begun_is_known(seen: Sibling[Any, Any]) -> Answer:
    """Before a deletion lets go the server is asked once."""
    if not may_be_unfinished(seen):
        return None
    return instance_is_ready(seen) or server_can_be_asked(seen) or look_worked(seen)


def nothing_is_left_there(seen: Sibling[Any, Any]) -> Answer:
    """No counterpart was made, or its instance is gone, or it is gone itself, or left to an heir."""
    return Released(seen.happened) if seen.known is None or seen.bond.instance is None or seen.gone else None


def no_heir_waits(seen: Sibling[Any, Any]) -> Answer:
    """Until the heir has taken the counterpart, or does not want it any more: then it is still ours to delete."""
    if not seen.rival:
        return None
    return Waiting(BLOCKED, f"deletion waits until {seen.rival} has taken over", after=BLOCKED_POLL, keep=True)


def retained(seen: Sibling[Any, Any]) -> Answer:
    """The counterpart stays by policy."""
    if not seen.retains:
        return None
    return Released((Event("Normal", "Retained", f"{seen.known} stays in Pocket-ID, as deletionPolicy says"),))


def instance_leaves_it(seen: Sibling[Any, Any]) -> Answer:
    """The counterpart stays with all that hangs on it, as the instance says."""
    if not seen.bond.leaves:
        return None
    return Released((Event("Normal", "Retained", f"{seen.known} stays in Pocket-ID, as {LEAVE} of its instance says"),))
