"""What a person reads about a user: Ready, what it is in Pocket-ID, where its Secrets are, events.

Enters: a snapshot and what the pass came to. Leaves: a Report. Pure. It names Secrets and never what they hold.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any, Final

from moorage.core.outcome import Outcome
from moorage.pocketid.lifecycle.report import SHARED_EVENTS, SHARED_REASONS, build_report, optional_timestamp
from moorage.pocketid.types.references import READY
from moorage.runtime.spec import Event, Report

from .authorization import denial_reason
from .keys import token_location
from .state import UserState

REASONS: Final = {
    READY: (*SHARED_REASONS, "ValueNotFound", "ForeignSecret", "ManagedByDirectory", "NotPermitted", "AdoptionBlocked")
}
"""Every reason by condition type, for the reference."""
EVENTS: Final = (
    "UserCreated", "UserAdopted", "UserUpdated", "UserDeleted", "APIKeyDeleted", "Retained", "ValueNotFound", "ForeignSecret",
    "ManagedByDirectory", "NotPermitted", "AdoptionBlocked", *SHARED_EVENTS,
)  # fmt: skip
"""Every event reason, for the reference."""


def report(state: UserState, outcome: Outcome) -> Report:
    """The condition, status fields and events of one pass."""
    done = build_report(state, outcome, _status(state))
    if state.owned is None or not state.owned.disabled or not state.stray_keys:
        return done
    message = (
        f"API keys {', '.join(sorted(state.stray_keys))} do not work while the user is disabled; they will be"
        " deleted once the user is enabled"
    )
    return Report(done.conditions, done.status, (*done.events, Event("Warning", "LeftBehind", message)))


def _status(state: UserState) -> dict[str, Any]:
    """What it is; of one that may not be had, what is left of the keys that were made for it before."""
    user, end = state.owned, state.link_until
    if user is None:
        return {}
    if denial_reason(state):
        return _key_status(state)
    claims = sorted(user.claims, key=lambda item: item.key)
    owed = end is not None and user.id == state.desired_id
    return {
        "userID": user.id,
        "username": user.username,
        "isAdmin": user.is_admin,
        "disabled": user.disabled,
        "locale": user.locale,
        "emailVerified": user.email_verified,
        "ldapID": user.ldap_id or None,
        "customClaims": [{"key": item.key, "value": item.value} for item in claims] or None,
        "userInfoSecretName": state.data["metadata"]["name"] if state.data is not None and not state.foreign else None,
        "oneTimeLoginExpiresAt": optional_timestamp(end) if owed else None,
        **_key_status(state),
    }


def _key_status(state: UserState) -> dict[str, Any]:
    """The mark goes with the very write that has the ids of all keys that bear it."""
    status = {"apiKeys": _keys(state) or None, "managedAPIKeyIDs": sorted(state.live_keys) or None}
    return status if state.pending_mark or state.key_failure else {**status, "pendingAPIKeyMark": None}


def _keys(state: UserState) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    for key in state.resource.spec.api_keys or ():
        secret, entry = token_location(state.resource, key)
        held = state.key_secrets[secret].get(key.name)
        if secret in state.supplied:
            found.append({"name": key.name, "secretName": secret, "secretKey": entry})
        elif held is not None:
            times = {"createdAt": held.made, "expiresAt": held.ends}
            shown = {name: optional_timestamp(datetime.fromisoformat(text)) for name, text in times.items() if text}
            found.append({"name": key.name, "id": held.id, **shown, "secretName": secret, "secretKey": entry})
    return found
