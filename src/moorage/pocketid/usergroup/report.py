"""Build the status and events of a PocketIDUserGroup."""

from dataclasses import replace
from typing import Any, Final

from moorage.core.outcome import Done, Outcome
from moorage.pocketid.lifecycle.managed_claims import MANAGED_CLAIMS, managed_claim_keys
from moorage.pocketid.lifecycle.report import (
    SHARED_EVENTS,
    SHARED_REASONS,
    build_report,
    optional_timestamp,
    ownership_status,
)
from moorage.pocketid.tenancy.authorization import deny_if_untrusted
from moorage.pocketid.types.references import READY
from moorage.pocketid.types.usergroup import CLIENT_NOT_FOUND
from moorage.runtime.spec import Event, Report

from .state import GroupState

REASONS: Final = {READY: (*SHARED_REASONS, "ManagedByDirectory", "NotPermitted", "UserNotFound", CLIENT_NOT_FOUND)}
"""Condition reasons, for the generated reference."""
EVENTS: Final = (
    "GroupCreated", "GroupAdopted", "GroupUpdated", "GroupDeleted", "Retained", CLIENT_NOT_FOUND, "ManagedByDirectory",
    "NotPermitted", "UserNotFound", *SHARED_EVENTS,
)  # fmt: skip
"""Event reasons, for the generated reference."""
_AFTER_MEMBERS: Final = ("UnsupportedVersion", "UserNotFound", CLIENT_NOT_FOUND)
"""Reasons of the rules that run once the members are written."""


def report(state: GroupState, outcome: Outcome) -> Report:
    if state.binding.withdrawn:
        # The other records are needed once the namespace is allowed again.
        return build_report(state, outcome, ownership_status(state))

    done = build_report(
        state, outcome, ownership_status(state) | ({} if state.owned is None else _status(state, outcome))
    )
    denials = [
        deny_if_untrusted(state, f"spec.allowedOIDCClients: {entry.key} {entry.why}")
        for entry in state.unresolved_clients
        if not entry.permitted
    ]
    events = (*done.events, *(Event("Warning", "NotPermitted", message) for message in denials))
    return replace(done, events=events)


def _status(state: GroupState, outcome: Outcome) -> dict[str, Any]:
    group = state.found
    stored = state.resource.status
    assert group is not None

    narrowed = isinstance(outcome, Done) or (outcome.reason in _AFTER_MEMBERS and not state.unresolved_refs)
    removals_are_final = narrowed and not state.expects_late_request
    settled = state.managed_members & state.members if removals_are_final else state.managed_members

    count = len(group.users) if group.users is not None else group.user_count
    claims = sorted(group.claims, key=lambda item: item.key)
    claim_keys = managed_claim_keys(state.resource, claims, expects_late_request=state.expects_late_request)
    return {
        "groupID": group.id,
        "name": group.name,
        "friendlyName": group.friendly_name,
        "createdAt": stored.created_at
        if stored.group_id == group.id and stored.created_at
        else optional_timestamp(group.created_at),
        "ldapID": group.ldap_id or None,
        "totalUserCount": count,
        "managedUserIDs": sorted(settled) or None,
        "customClaims": [{"key": item.key, "value": item.value} for item in claims] or None,
        MANAGED_CLAIMS: claim_keys or None,
        "allowedOIDCClientIDs": list(state.clients) or None,
        "unresolvedOIDCClients": [str(entry.key) for entry in state.unresolved_clients] or None,
    }
