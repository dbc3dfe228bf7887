"""Build the status and events of a PocketIDOIDCClient. Messages are stable and contain no part of a secret."""

from datetime import datetime
from typing import Any, Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject, value_at
from moorage.core.outcome import Failed, Outcome, Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.pocketid.lifecycle.report import checks_of, with_warning
from moorage.pocketid.lifecycle.state import BLOCKED
from moorage.pocketid.oidcclient.registration.authorization import weakened_settings
from moorage.pocketid.rest.models import CIMD, Client, is_insecure_callback
from moorage.pocketid.rest.oidc_clients import Side
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.client_status import MoveRecord
from moorage.pocketid.types.references import READY
from moorage.runtime.spec import Event, Report
from moorage.schema.model import Model

from .credentials.decide import render_inputs
from .credentials.render import recorded
from .credentials.rotation_schedule import Deferred, past_time
from .credentials.state import Mode, Secrets
from .credentials.status import status_mark, summary
from .decide import first_fault
from .features.decide import logo_url
from .plans import Part, SetGrant
from .registration.authorization import adopts, denial_reason
from .registration.kept_restrictions import consent_of, restrictions_of
from .registration.moves import move_destination, orphaned
from .sizes import excess
from .state import Absent, ClientState, Found

REASONS: Final = {
    READY: (
        "Reconciled", "DeletionBlocked", "InstanceSelectionError", "InstanceNotReady", "APIClientNotReady",
        "APIClientError", "Conflict", "NotPermitted", "Creating", "Opening", "MetadataRefreshError", "GetError",
        "UserGroupNotFound", "AwaitingFirstAuthorization", "PublicKeyError", "UnsupportedVersion", "ReconcileError",
        "SCIMReconcileError", "APIAccessReconcileError", "ClientSecretSyncError", "SecretReconcileError",
        "ForeignSecret", "TooManySteps", "Deleting", "AdoptionBlocked", "OpeningHeldBack", "RestrictionKept",
    )
}  # fmt: skip
"""Condition reasons, for the generated reference."""

EVENTS: Final = (
    "ClientCreated", "ClientAdopted", "ClientUpdated", "ClientOpened", "ClientLost", "ClientMoved", "InstanceMoved",
    "ClientDeleted", "ClientRetained", "ClientOrphaned", "GroupsUpdated", "SecretCreated", "SecretRotated",
    "SecretPushed", "SecretRetired", "SecretDeleted", "RotationDeferred", "RequestIgnored", "MetadataRefreshed",
    "LogoRefused", "LogoDeleted", "ScimProviderCreated", "ScimProviderUpdated", "ScimProviderDeleted", "AccessGranted",
    "AccessRevoked", "Conflict", "NotPermitted", *(reason for reason in REASONS[READY] if reason.endswith("Error")),
    "UserGroupNotFound", "UnsupportedVersion", "ForeignSecret", "InstanceNotReady", "APIClientNotReady", "TooManySteps",
    "AdoptionBlocked", "OpeningHeldBack", "NoCallbackURL", "RestrictionKept", "ClientLeftOpen", "InsecureCallbackURL",
)  # fmt: skip
"""Event reasons, for the generated reference."""


_NO_CALLBACK: Final = "no browser can log in until spec.callbackUrls names the application's callback URL"
_LEFT_OPEN: Final = (
    "all users may log in, because spec.allowedUserGroups: [] opened the client under an earlier release. That line now"
    " admits nobody. Replace it with spec.allowAllUsers: true to keep the client open, or with false to close it"
)
_IDENTITY_FIELDS: Final = (
    "clientID", "clientSecret", "clientSecretSourceVersion", "secrets", "name", "callbackUrls", "logoutCallbackUrls",
    "unproven",
)  # fmt: skip
"""Cleared when the recorded client was replaced."""


def report(state: ClientState, outcome: Outcome) -> Report:
    if state.terminating:
        return _deletion_report(state, outcome)
    ready = _ready(state, outcome)
    status = _status(state, lasting=ready.reason != "Creating") | {
        "heldBackBy": state.conflict if state.held_back else None
    }
    if state.is_without_scim:
        status["scimGeneration"] = state.client.metadata.generation

    result = Report((ready,), status, _events(state, ready), checks_of(state.binding, matches=ready.is_true))
    result = with_warning(result, "ClientLeftOpen", _LEFT_OPEN if state.groups.left_open else "")
    return with_warning(result, "InsecureCallbackURL", _insecure_callback_warning(state))


def _insecure_callback_warning(state: ClientState) -> str:
    """An external server does not tell whether it allows such URLs, so the client stays Ready."""
    if state.found is None or not state.binding.certainly_supports(Feature.SECURE_CALLBACKS):
        return ""
    if value_at(state.binding.obj, "spec", "allowInsecureCallbackUrls"):
        return ""

    urls = [url for url in state.found.raw.get("callbackURLs") or () if is_insecure_callback(url)]
    if not urls:
        return ""
    return (
        f"by default, Pocket-ID refuses a login that returns to {urls[0]}. Use https, or set"
        " spec.allowInsecureCallbackUrls of a deployed instance, or ALLOW_INSECURE_CALLBACK_URLS of another server"
    )


def _ready(state: ClientState, outcome: Outcome) -> Condition:
    if isinstance(outcome, Failed) and outcome.reason == "TooManySteps":
        return conditions.false(READY, outcome.reason, outcome.message)
    fault = first_fault(state)
    if isinstance(fault, Waiting | Stalled | Failed):
        return conditions.false(READY, fault.reason, fault.message)
    if isinstance(outcome, Waiting | Stalled | Failed):
        return conditions.false(READY, outcome.reason, outcome.message)
    claimed = f"; PocketIDOIDCClient {state.conflict} claims the same client and is held back" if state.conflict else ""
    unusable = f", but {_NO_CALLBACK}" if _lacks_callback(state) else ""
    closed = "; it admits nobody until it has a group" if state.groups.closed and not state.groups.ids else ""
    return conditions.true(READY, "Reconciled", f"Pocket-ID has the client as declared{unusable}{closed}{claimed}")


def _lacks_callback(state: ClientState) -> bool:
    """Whether the client on the server has no callback URL.

    Pocket-ID does not learn a callback URL at the first login. A client for machines or devices needs none.
    """
    found = state.found
    return found is not None and found.whole and not found.raw.get("callbackURLs")


def _events(state: ClientState, ready: Condition) -> tuple[Event, ...]:
    events = list(state.events)
    found = state.found

    if found is not None and state.replaced and not state.is_unproven:
        message = f"client {found.id} was deleted in Pocket-ID, and another client was created with the same id"
        events.append(Event("Warning", "ClientLost", message))
    if found is not None and adopts(state) and not weakened_settings(state):
        events.append(Event("Normal", "ClientAdopted", f"adopted client {found.name!r} (id {found.id})"))
    if state.created and _lacks_callback(state):
        events.append(Event("Warning", "NoCallbackURL", _NO_CALLBACK))
    if state.conflict and not state.held_back:
        message = f"PocketIDOIDCClient {state.conflict} claims the same client and is held back"
        events.append(Event("Warning", "Conflict", message))

    events += _deferred(state)
    events += orphaned(state)
    events += _retained_events(state)
    if not ready.is_true and ready.reason in EVENTS:
        events.append(Event("Warning", ready.reason, ready.message))

    return tuple(events)


def _retained_events(state: ClientState) -> list[Event]:
    if state.held_back or state.left_behind or denial_reason(state):
        return []
    reason = "that instance and the selected one point to the same server"
    return [
        Event("Normal", "ClientRetained", f"client {item.id} stays at PocketIDInstance {item.key}: {reason}")
        for item in state.shared_registrations
        if item.id
    ]


def _deferred(state: ClientState) -> list[Event]:
    match state.secrets:
        case Secrets(deferred=Deferred(reason, datetime(), message)):
            return [Event("Normal", "RotationDeferred", f"{message} ({reason})")]
    return []


def _deletion_report(state: ClientState, outcome: Outcome) -> Report:
    """The report for a client that is being deleted. It stays Ready while deletion waits only for a group."""
    if isinstance(outcome, Waiting) and outcome.reason == BLOCKED:
        ready = conditions.true(READY, BLOCKED, outcome.message)
    elif isinstance(outcome, Waiting | Failed | Stalled):
        ready = conditions.false(READY, outcome.reason, outcome.message)
    else:
        ready = conditions.false(READY, "Deleting", "deletion is under way")
    return Report((ready,), {}, state.events)


def _status(state: ClientState, *, lasting: bool) -> JsonObject:
    """Build the status patch, leaving unobserved fields alone. `lasting` is False if a reconcile follows at once."""
    unproven_fields = _unproven_status(state) if lasting else {}
    if state.held_back or state.binding.withdrawn:
        return unproven_fields
    if weakened_settings(state) and not denial_reason(state):
        # Recording the client would complete the adoption, and deleting the resource would then delete the client.
        return dict.fromkeys(_IDENTITY_FIELDS) if state.replaced and not state.moved else unproven_fields
    if state.left_behind:
        return {**_marked(state), **_pending(state), **unproven_fields, "moving": _moving(state, unproven=lasting)}
    if denial_reason(state):
        return {
            **(dict.fromkeys(_IDENTITY_FIELDS) if state.replaced else unproven_fields),
            "initialSecretPending": None,
        }
    match state.lookup:
        case Found(client):
            registration = {**_bound(state), **_client(client), **_restrictions(state, client)}
            return {**registration, **_secrets(state, client), **_features(state)}
        case Absent(lost):
            kept = ("clientID", "clientSecretSourceVersion", "clientSecret")
            forgotten = dict.fromkeys(kept) if lost or state.moved else {}
            return {**_bound(state), **forgotten, "initialSecretPending": None}
    return unproven_fields


def _unproven_status(state: ClientState) -> JsonObject:
    """Mark a declared ID as unproven when the resource's own spec kept the client from being observed."""
    spec = state.client.spec
    status = state.client.status
    if spec.client_id is None or not (state.binding.selection_error or state.held_back or state.moved or excess(spec)):
        return {}

    was_observed = state.binding.withdrawn and state.found is not None
    unproven_fields: JsonObject = {"unproven": True} if status.client_id and not was_observed else {}
    if state.binding.selection_error and status.moving:
        unproven_fields["moving"] = [{**_wire(item), "unproven": True} for item in status.moving]
    return unproven_fields


def _bound(state: ClientState) -> JsonObject:
    instance = state.instance
    if instance is None:
        return {}
    return {
        "instance": {"namespace": instance.key.namespace, "name": instance.key.name, "url": instance.url},
        "groupsVanished": True if state.groups.vanished else None,
        "unproven": None,
        "moving": _moving(state, unproven=True),
    }


def _moving(state: ClientState, *, unproven: bool) -> list[JsonObject] | None:
    """List registrations awaiting cleanup, plus the destination until the move completes."""
    needs_proof = True if unproven and state.client.spec.client_id is not None else None
    others = [
        MoveRecord(instance=registration.instance, client_id=registration.id or None, unproven=needs_proof)
        for registration in state.to_leave
        if not registration.home
    ]
    destination = move_destination(state) if state.left_behind else None
    return [_wire(item) for item in (*others, *((destination,) if destination else ()))] or None


def _client(client: Client) -> JsonObject:
    raw = client.raw
    return {
        "clientID": client.id,
        "name": client.name,
        "clientType": "cimd" if client.client_type == CIMD else "standard",
        "callbackUrls": raw.get("callbackURLs") or None,
        "logoutCallbackUrls": raw.get("logoutCallbackURLs") or None,
        "pkceSupported": True if client.pkce_supported else None,
    }


def _restrictions(state: ClientState, client: Client) -> JsonObject:
    stated = consent_of(state).to_record(
        restrictions_of(state, client), expects_late_request=state.expects_late_request
    )
    return {**_groups(state, client), "statedDefaults": stated, "openedByEmptyList": state.groups.left_open}


def _groups(state: ClientState, client: Client) -> JsonObject:
    """Record the groups that a later removal revokes. Those of a restriction made in Pocket-ID are not among them."""
    groups = state.groups
    present = client.group_ids or frozenset()

    if groups.revoked and client.is_group_restricted:
        if groups.revoked & present or state.expects_late_request:
            return {}  # the revocation is not final yet
        return {"allowedUserGroupIDs": None, "groupsVanished": True}

    is_unmanaged = groups.revoked or groups.restricted is False
    return {"allowedUserGroupIDs": None if is_unmanaged else sorted(present) or None}


def _secrets(state: ClientState, client: Client) -> JsonObject:
    secrets = state.secrets
    if secrets is None:
        return {}
    rotated = past_time(state.history.rotated_at, state.now)
    listed = [_wire(item) for item in summary(secrets)]
    return {
        "secrets": listed or None,
        "lastRotatedAt": format_timestamp(rotated) if rotated else None,
        **_pending(state),
        "clientSecretSourceVersion": _source(state),
        **_marked(state),
        "credentials": _credentials(state, client),
    }


def _pending(state: ClientState) -> JsonObject:
    secrets = state.secrets
    if secrets is None:
        return {}
    waits = secrets.initial_secret_pending and not secrets.stored and secrets.mode in (Mode.INITIAL_ONLY, Mode.MANAGED)
    return {"initialSecretPending": True if waits else None}


def _marked(state: ClientState) -> JsonObject:
    mark = status_mark(state)
    return {"clientSecret": None if mark is None else _wire(mark)}


def _source(state: ClientState) -> str | None:
    """Record a pushed revision only once its value is stored."""
    if state.declared is None:
        return None
    secrets = state.secrets
    pushed = status_mark(state)
    settled = secrets is None or not secrets.stores_value or secrets.stored == secrets.declared
    before = state.client.status.client_secret_source_version
    return pushed.source if pushed is not None and pushed.source and settled else before


def _credentials(state: ClientState, client: Client) -> Any:
    """Keep the previous record until the new Secret is written and the old one deleted."""
    if not state.client.spec.credentials.enabled:
        return None
    if state.credentials.live is None or state.credentials.former is not None:
        before = state.client.status.credentials
        return _wire(before) if before else None
    return _wire(recorded(state.client, render_inputs(state, client, state.secrets, state.history)))


def _wire(model: Model) -> JsonObject:
    return model.model_dump(by_alias=True, exclude_none=True)


def _features(state: ClientState) -> JsonObject:
    return {
        **_logo(state, "light", ("logoUrl", "logoReachable")),
        **_logo(state, "dark", ("darkLogoUrl", "darkLogoReachable")),
        **_scim(state),
        **_apis(state),
        "resolvedReferences": _resolved_references(state) or None,
    }


def _resolved_references(state: ClientState) -> dict[str, str]:
    references = {**state.groups.references, **state.apis.references}
    return {name: id for name, id in references.items() if id}


def _logo(state: ClientState, side: Side, names: tuple[str, str]) -> JsonObject:
    url = logo_url(state, side)
    applied = state.applied(side)
    return {names[0]: applied, names[1]: None if not url else applied == url}


def _scim(state: ClientState) -> JsonObject:
    """Clear the generation after a failed write, which may still have created a provider.

    While a late request may create one, no generation is accounted for, so the provider is looked up again.
    """
    scim = state.scim
    generation = 0 if state.expects_late_request else state.client.metadata.generation
    if not scim.queried:
        return {}

    has_settled_token = scim.token_is_current and not scim.fault and not state.expects_late_request
    return {
        "scimTokenVersion": scim.token_version or None if has_settled_token else None,
        "scimProviderID": scim.provider.id if scim.provider is not None else None,
        "scimGeneration": None if Part.SCIM in state.failures else generation,
    }


def _apis(state: ClientState) -> JsonObject:
    """Record managed grants, including writes that failed but may have been applied."""
    grants = state.apis.grants
    if not isinstance(grants, tuple):
        return {}
    given = {grant.api.resource for grant in grants if grant.cimd_granted}
    own = [grant for grant in grants if grant.access.grants_anything]
    if not state.client.owns_access:
        own = []
    permissions = {id for item in own for id in item.access.user_delegated_permissions | item.access.client_permissions}
    unanswered = {plan.api_id for plan in state.done if isinstance(plan, SetGrant) and plan.part in state.failures}
    if state.expects_late_request:
        unanswered.update(state.client.status.managed_apis or ())

    return {
        "managedAPIs": sorted({item.api.id for item in own} | unanswered) or None,
        "managedAPIPermissionIDs": sorted(permissions) or None,
        "cimdGrantedAPIs": sorted(given) or None,
    }
