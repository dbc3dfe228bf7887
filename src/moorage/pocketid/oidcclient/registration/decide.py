"""Rules that bind, create or adopt a client. All must pass before its other parts are reconciled."""

from typing import Final

from moorage.core.meta import Key
from moorage.core.outcome import Failed, Stalled, Waiting
from moorage.pocketid.lifecycle.credentials import key_source
from moorage.pocketid.lifecycle.rules import authorized
from moorage.pocketid.oidcclient.credentials.state import Mode, mode_of
from moorage.pocketid.oidcclient.plans import (
    CreateClient,
    FetchClient,
    Part,
    RefreshMetadata,
    RemoveAnnotation,
    SetGroupFinalizer,
)
from moorage.pocketid.oidcclient.rule import Decision, Rule, fault_outcome, retry_failed_lookup, stop_on_failure
from moorage.pocketid.oidcclient.sizes import excess
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Found
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER, REFRESH
from moorage.pocketid.types.references import ALLOW_WEAKER

from .authorization import administrative_denial, denial_reason, weakened_settings
from .decide_config import server_has_the_restrictions
from .desired import create_body, has_ownership_marker
from .moves import move_is_recorded


def instance_is_selected(state: ClientState) -> Decision:
    return state.binding.require_selected(state.settings.resync)


def no_conflict(state: ClientState) -> Decision:
    if not state.held_back:
        return None
    message = (
        f"PocketIDOIDCClient {state.conflict} already claims this client; set another spec.name or"
        " spec.clientID, or set deletionPolicy Retain on one of the two and delete that one"
    )
    return Waiting("Conflict", message, after=state.settings.resync)


def instance_is_ready(state: ClientState) -> Decision:
    return state.binding.require_ready(state.settings.resync, keep_ready=False)


def client_is_available(state: ClientState) -> Decision:
    return state.binding.require_client(state.settings.resync, keep_ready=False)


def id_is_path_safe(state: ClientState) -> Decision:
    """Reject IDs such as `..`, which a proxy could resolve as a path segment."""
    if not state.client.spec.is_path_traversal:
        return None
    message = (
        f"spec.clientID {state.client.spec.client_id!r} consists only of dots, which is unsafe in a URL path;"
        " recreate this resource with another ID"
    )
    return Stalled(Part.IDENTITY.reason, message)


def spec_is_within_size(state: ClientState) -> Decision:
    """Stall if the spec exceeds the size limit. Such a resource predates the limit or bypassed admission."""
    found = excess(state.client.spec)
    return None if found is None else Stalled(Part.IDENTITY.reason, f"{found.path} {found.why}")


def sync_group_finalizer(state: ClientState) -> Decision:
    """Keep the finalizer while a group lists the client, and until the status records that all such groups vanished."""
    if state.groups.hold:
        return None  # the finalizer is the record that a group listed the client

    recorded = state.client.status.groups_vanished or state.terminating
    desired = bool(state.groups.listed_by) or (state.groups.vanished and not recorded)
    present = GROUP_FINALIZER in state.client.metadata.finalizers
    if desired == present or SetGroupFinalizer(desired) in state.done:
        return None
    return SetGroupFinalizer(desired)


def lookup_succeeded(state: ClientState) -> Decision:
    if state.lookup is None:
        return Failed(Part.LOOKUP.reason, "Pocket-ID was not queried")
    return retry_failed_lookup(Part.LOOKUP.reason, state.lookup)


def adoption_weakens_nothing(state: ClientState) -> Decision:
    """Leave an existing client untouched until the spec covers its security settings."""
    settings = weakened_settings(state)
    if not settings:
        return None
    message = (
        f"adoption would weaken the existing client. To keep its settings, declare {'; '.join(settings)}."
        f' To accept the weaker settings, set annotation {ALLOW_WEAKER}: "true"'
    )
    return Waiting("AdoptionBlocked", message, after=state.settings.resync)


def operator_keeps_its_access(state: ClientState) -> Decision:
    """Leave the client as which the operator authenticates alone, if managing it would end the operator's secret."""
    if state.found is None or not state.is_operators_client(state.found.id):
        return None

    assert state.binding.obj is not None
    reads_stored_secret = key_source(state.binding.obj)[0] == Key(state.key.namespace, state.client.secret_name)
    leaves_secrets_alone = mode_of(state.client) is Mode.INITIAL_ONLY
    if state.client.spec.is_confidential and (reads_stored_secret or leaves_secrets_alone):
        return None

    message = (
        "the instance authenticates as this client, and replacing its secret would lock the operator out."
        " Keep it confidential, and declare spec.secret.storeClientSecret: false"
    )
    return Waiting("AdoptionBlocked", message, after=state.settings.resync)


def name_is_unambiguous(state: ClientState) -> Decision:
    if not isinstance(state.lookup, Ambiguous):
        return None
    message = (
        f"{len(state.lookup.ids)} clients in Pocket-ID have the name {state.display_name!r}"
        f" ({', '.join(state.lookup.ids[:8])}); rename all but one, or recreate this resource with spec.clientID"
    )
    return Waiting(Part.IDENTITY.reason, message, after=state.settings.resync)


def client_exists(state: ClientState) -> Decision:
    """Create the client once its references resolve. Metadata-document clients register themselves.

    With `storeClientSecret: false`, a lost ID is cleared first, because only a new client gets a stored secret.
    """
    if not isinstance(state.lookup, Absent):
        return None
    if state.client.spec.is_document:
        message = "Pocket-ID creates this client when the application first authorizes"
        return Waiting("AwaitingFirstAuthorization", message, after=state.settings.resync)
    if state.created:
        return Failed(Part.IDENTITY.reason, "the client was deleted right after it was created")
    if state.groups.faults:
        return fault_outcome(state.groups.faults[0], state)
    if state.identities.fault:
        return fault_outcome(state.identities.fault, state)
    if blocked := server_has_the_restrictions(state):
        return blocked
    if state.lookup.lost and mode_of(state.client) is Mode.INITIAL_ONLY:
        return Waiting("Creating", "the client is about to be recreated", after=0.0)
    return CreateClient(create_body(state))


def id_is_recorded(state: ClientState) -> Decision:
    """Record the ID before the declared name replaces the ownership marker."""
    found = state.found
    if found is None or state.is_recorded or not has_ownership_marker(state, found):
        return None
    return Waiting("Creating", "the client was created; recording its id", after=0.0)


def metadata_is_refreshed(state: ClientState) -> Decision:
    """Remove the annotation first, so that a failing document is not fetched repeatedly."""
    if state.annotations.get(REFRESH) == "true":
        reason = "" if state.is_document else "only a client with a metadata document has metadata to refresh"
        return RemoveAnnotation(REFRESH, reason)
    if state.refreshing and Part.REFRESH not in state.failures:
        return RefreshMetadata()
    return None


CLIENT_RULES: Final[tuple[Rule, ...]] = (
    instance_is_selected,
    no_conflict,
    instance_is_ready,
    client_is_available,
    id_is_path_safe,
    spec_is_within_size,
    sync_group_finalizer,
    stop_on_failure(Part.IDENTITY),
    lookup_succeeded,
    authorized(denial_reason),
    authorized(administrative_denial),
    operator_keeps_its_access,
    name_is_unambiguous,
    adoption_weakens_nothing,
    move_is_recorded,
    client_exists,
    id_is_recorded,
)


def read_back(state: ClientState) -> Decision:
    """Confirm writes before reporting Ready."""
    return FetchClient() if isinstance(state.lookup, Found) and state.lookup.dirty else None
