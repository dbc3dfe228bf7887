"""Build the status and events of a PocketIDAPI."""

from typing import Any, Final

from moorage.core.outcome import Outcome
from moorage.pocketid.lifecycle.report import (
    NAMESPACES_NOT_LISTED,
    SHARED_EVENTS,
    SHARED_REASONS,
    build_report,
    optional_timestamp,
    ownership_status,
    with_warning,
)
from moorage.pocketid.types.api import RESERVED_RESOURCE
from moorage.pocketid.types.references import READY
from moorage.pocketid.types.usergroup import CLIENT_NOT_FOUND
from moorage.runtime.spec import Report

from .state import ApiState

REASONS: Final = {READY: (*SHARED_REASONS, "NotPermitted", RESERVED_RESOURCE, CLIENT_NOT_FOUND)}
"""Condition reasons, for the generated reference."""
EVENTS: Final = (
    "APICreated",
    "APIAdopted",
    "APIUpdated",
    "APIDeleted",
    "AccessRevoked",
    "Retained",
    "NotPermitted",
    NAMESPACES_NOT_LISTED,
    RESERVED_RESOURCE,
    CLIENT_NOT_FOUND,
    *SHARED_EVENTS,
)
"""Event reasons, for the generated reference."""


def report(state: ApiState, outcome: Outcome) -> Report:
    status = ownership_status(state) | {"inheritedNamespaces": list(state.inherited_namespaces)}
    if state.owned is not None:
        status |= _status(state)

    result = with_warning(build_report(state, outcome, status), NAMESPACES_NOT_LISTED, state.namespace_warning)
    return with_warning(result, RESERVED_RESOURCE, state.reservation if state.owned else "")


def _exchange_client_ids(state: ApiState) -> list[str]:
    """Keep a recorded client until it is gone for good."""
    assert state.found is not None
    in_use = (state.exchange_client_id, state.found.exchange_client_id)
    return [id for id in state.resource.status.exchange_client_ids or () if id in in_use or state.expects_late_request]


def _status(state: ApiState) -> dict[str, Any]:
    api = state.found
    stored = state.resource.status
    assert api is not None
    permissions = sorted(api.permissions, key=lambda item: item.key)
    return {
        "apiID": api.id,
        "name": api.name,
        "resource": api.resource,
        "createdAt": stored.created_at
        if stored.api_id == api.id and stored.created_at
        else optional_timestamp(api.created_at),
        "cimdAccess": api.allow_cimd,
        "exchangeClientIDs": _exchange_client_ids(state) or None,
        "permissions": [
            {"id": item.id, "key": item.key, "name": item.name, "cimdAccess": item.allowed_for_cimd}
            for item in permissions
        ]
        or None,
    }
