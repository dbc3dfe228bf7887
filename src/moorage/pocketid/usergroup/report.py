"""What a person reads about a group: Ready, what it is in Pocket-ID, events.

Enters: a snapshot and what the pass came to. Leaves: a Report. Pure.
"""

from __future__ import annotations

from typing import Any, Final

from moorage.core.outcome import Done, Outcome
from moorage.pocketid.lifecycle.report import SHARED_EVENTS, SHARED_REASONS, awaited, moment, said
from moorage.pocketid.tenancy.authorization import not_trusted
from moorage.pocketid.types.references import READY
from moorage.runtime.spec import Event, Report

from .state import GroupState

REASONS: Final = {READY: (*SHARED_REASONS, "ManagedByDirectory", "NotPermitted", "UserNotFound")}
"""Every reason by condition type, for the reference."""
EVENTS: Final = (
    "GroupCreated", "GroupAdopted", "GroupUpdated", "GroupDeleted", "Retained", "ClientNotFound", "ManagedByDirectory", "NotPermitted", "UserNotFound",
    *SHARED_EVENTS,
)  # fmt: skip
"""Every event reason, for the reference."""


def report(state: GroupState, outcome: Outcome) -> Report:
    """The condition, status fields and events of one pass."""
    done = said(state, outcome, awaited(state) | ({} if state.had is None else _status(state, outcome)))
    absent = [
        Event("Warning", "ClientNotFound", f"spec.allowedOIDCClients: PocketIDOIDCClient {name} does not exist")
        for name in state.no_clients
    ]
    barred = [
        Event("Warning", "NotPermitted", not_trusted(state, f"spec.allowedOIDCClients: {name} is of another namespace"))
        for name in state.barred
    ]
    return Report(done.conditions, done.status, (*done.events, *absent, *barred))


def _status(state: GroupState, outcome: Outcome) -> dict[str, Any]:
    group, stored = state.found, state.resource.status
    assert group is not None
    narrowed = isinstance(outcome, Done) or (outcome.reason == "UserNotFound" and not state.unsure)
    settled = state.ours & state.members if narrowed else state.ours
    count = len(group.users) if group.users is not None else group.user_count
    claims = sorted(group.claims, key=lambda item: item.key)
    return {
        "groupID": group.id,
        "name": group.name,
        "friendlyName": group.friendly_name,
        "createdAt": stored.created_at
        if stored.group_id == group.id and stored.created_at
        else moment(group.created_at),
        "ldapID": group.ldap_id or None,
        "totalUserCount": count,
        "managedUserIDs": sorted(settled) or None,
        "customClaims": [{"key": item.key, "value": item.value} for item in claims] or None,
        "allowedOIDCClientIDs": list(state.clients) or None,
    }
