"""Build the status and events of a PocketIDUser. They name Secrets but never include tokens."""

from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from moorage.core.outcome import Outcome
from moorage.pocketid.lifecycle.managed_claims import MANAGED_CLAIMS, managed_claim_keys
from moorage.pocketid.lifecycle.report import (
    SHARED_EVENTS,
    SHARED_REASONS,
    build_report,
    optional_timestamp,
    with_warning,
)
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.references import READY
from moorage.pocketid.types.user import ADMIN_ACCESS, token_location
from moorage.runtime.spec import Event, Report

from .authorization import denial_reason
from .state import UserState

REASONS: Final = {
    READY: (
        *SHARED_REASONS,
        "ValueNotFound",
        "ForeignSecret",
        "ManagedByDirectory",
        "NotPermitted",
        "AdoptionBlocked",
        "RestrictionKept",
    )
}
"""Condition reasons, for the generated reference."""
EVENTS: Final = (
    "UserCreated", "UserAdopted", "UserUpdated", "UserDeleted", "APIKeyDeleted", "Retained", "ValueNotFound",
    "ForeignSecret", "ManagedByDirectory", "NotPermitted", "AdoptionBlocked", "RestrictionKept", "KeyWithoutScopes",
    *SHARED_EVENTS,
)  # fmt: skip
"""Event reasons, for the generated reference."""


def report(state: UserState, outcome: Outcome) -> Report:
    done = with_warning(build_report(state, outcome, _status(state)), "KeyWithoutScopes", _scope_warning(state))
    if state.owned is None or not state.owned.disabled or not state.stray_keys:
        return done
    message = (
        f"API keys {', '.join(sorted(state.stray_keys))} do not work while the user is disabled; they will be"
        " deleted once the user is enabled"
    )
    return replace(done, events=(*done.events, Event("Warning", "LeftBehind", message)))


def _scope_warning(state: UserState) -> str:
    names = ", ".join(key.name for key in state.writable_keys if not key.scopes)
    if not names or state.owned is None or Feature.KEY_SCOPES in state.lacks:
        return ""

    warning = f"API keys {names} declare no scopes, and may have all of the user's rights; set spec.apiKeys[].scopes"
    return f"{warning}. A new or renewed key lacks {ADMIN_ACCESS}" if state.owned.is_admin else warning


def _status(state: UserState) -> dict[str, Any]:
    """The status fields of a user. If the namespace may not manage the user, only the remaining keys are reported."""
    user = state.owned
    end = state.link_until
    if user is None:
        return {}
    if denial_reason(state):
        return _key_status(state)
    claims = sorted(user.claims, key=lambda item: item.key)
    claim_keys = managed_claim_keys(state.resource, claims, expects_late_request=state.expects_late_request)
    inherited_link = state.resource.status.one_time_login_token is not None
    gets_link = user.id == state.desired_id and state.resource.spec.login_code_on_create
    owed = end is not None and (gets_link or inherited_link)
    return {
        "userID": user.id,
        "createdUserID": user.id if state.owns_created_user else None,
        "statedDefaults": state.consent.to_record(state.restrictions, expects_late_request=state.expects_late_request),
        "username": user.username,
        "isAdmin": user.is_admin,
        "disabled": user.disabled,
        "locale": user.locale,
        "emailVerified": user.email_verified,
        "ldapID": user.ldap_id or None,
        "customClaims": [{"key": item.key, "value": item.value} for item in claims] or None,
        MANAGED_CLAIMS: claim_keys or None,
        "userInfoSecretName": state.data["metadata"]["name"] if state.data is not None and not state.foreign else None,
        "oneTimeLoginExpiresAt": optional_timestamp(end) if owed else None,
        **({"oneTimeLoginToken": None, "oneTimeLoginURL": None} if inherited_link and not owed else {}),
        **_key_status(state),
    }


def _key_status(state: UserState) -> dict[str, Any]:
    """Clear the marker in the same write that records the IDs of all marked keys."""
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
