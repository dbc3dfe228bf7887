"""Decision rules for deleting a client. If its instance is gone, the client is orphaned so that deletion finishes."""

from typing import Final

from moorage.core.outcome import Waiting
from moorage.pocketid.lifecycle.state import BLOCKED, BLOCKED_POLL
from moorage.runtime.spec import Event, Finalized

from .plans import DeleteClient, FindAtInstance, Part
from .registration.decide import sync_group_finalizer
from .registration.moves import clean_up_other_instances
from .rule import Decision, Rule, stop_on_failure
from .state import Ambiguous, ClientState


def wait_for_groups(state: ClientState) -> Decision:
    if not state.groups.listed_by:
        return None
    names = ", ".join(state.groups.listed_by)
    message = (
        f"PocketIDUserGroup {names} lists this client; remove it from spec.allowedOIDCClients, or delete the group"
    )
    return Waiting(BLOCKED, message, after=BLOCKED_POLL)


def check_unrecorded_create(state: ClientState) -> Decision:
    """Look up the client if the status has no ID, as after an interrupted create, or if the ID is unproven."""
    spec = state.client.spec
    instance = state.instance
    known = state.client.status.client_id and not state.is_unproven
    if known or state.lookup is not None or spec.is_document or spec.deletion_policy == "Retain":
        return None
    if instance is None or instance.retains_objects or state.held_back:
        return None
    if state.client.status.instance is None and (state.binding.client_error or not instance.ready):
        return None  # no evidence that a create was attempted
    return client_is_available(state) or FindAtInstance(instance.key)


def finalize_without_deleting(state: ClientState) -> Decision:
    """Finalize if the client is absent, not provably owned, retained, or has no instance."""
    id = _id(state)
    if isinstance(state.lookup, Ambiguous):
        reason = "has no id" if not state.client.status.client_id else "does not prove ownership"
        message = (
            f"client {', '.join(state.lookup.ids)} may belong to this resource, but the status {reason}, so it was"
            " kept; delete it manually if it is not needed"
        )
        return Finalized((*state.events, Event("Warning", "ClientOrphaned", message)))

    if not id or state.gone:
        return Finalized(state.events)
    if state.held_back:
        message = f"client {id} belongs to PocketIDOIDCClient {state.conflict} and stays in Pocket-ID"
        return Finalized((*state.events, Event("Normal", "ClientRetained", message)))
    if state.is_operators_client(id):
        message = f"client {id} stays in Pocket-ID, because the instance authenticates as it"
        return Finalized((*state.events, Event("Normal", "ClientRetained", message)))
    if message := state.binding.retention_message(
        f"client {id}", by_policy=state.client.spec.deletion_policy == "Retain"
    ):
        return Finalized((*state.events, Event("Normal", "ClientRetained", message)))

    if state.instance is None and not state.binding.selection_error:
        message = f"client {id} is orphaned: its PocketIDInstance is gone"
        return Finalized((*state.events, Event("Warning", "ClientOrphaned", message)))
    return None


def client_is_available(state: ClientState) -> Decision:
    reason = state.binding.selection_error or state.binding.client_error
    if not reason:
        return None
    remedy = "set deletionPolicy to Retain to leave the client in Pocket-ID"
    return Waiting("APIClientNotReady", f"{reason}; {remedy}", after=state.settings.resync)


def delete_client(state: ClientState) -> Decision:
    """Plan the client's deletion from Pocket-ID.

    Pocket-ID also removes its secrets, grants and SCIM provider. The credentials Secret is garbage collected.
    """
    return DeleteClient(_id(state))


def _id(state: ClientState) -> str:
    return state.client.status.client_id or (state.found.id if state.found is not None else "")


DELETION_RULES: Final[tuple[Rule, ...]] = (
    wait_for_groups,
    sync_group_finalizer,
    stop_on_failure(Part.IDENTITY),
    clean_up_other_instances,
    check_unrecorded_create,
    finalize_without_deleting,
    client_is_available,
    delete_client,
)
