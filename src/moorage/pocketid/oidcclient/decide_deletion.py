"""The policy of a client on its way out: what is ours at the server goes, then our finalizer.

Enters: a snapshot of a terminating resource. Leaves: the next plan, what it waits for, or Released. Pure. It always ends: what cannot be
reached because its instance is gone is let go. Source: spec/pocketid.md 3.13; cases B79, B80.
"""

from __future__ import annotations

from typing import Final

from moorage.core.outcome import Waiting
from moorage.pocketid.lifecycle.state import BLOCKED, BLOCKED_POLL
from moorage.runtime.spec import Event, Finalized

from .plans import DeleteClient, LookThere, Part
from .registration.decide import groups_hold_it
from .registration.moves import other_instances_are_left
from .rule import Answer, Rule, worked
from .state import Ambiguous, ClientState


def no_group_needs_it(state: ClientState) -> Answer:
    """A group that stays and lists the client keeps it; one that is being deleted, too, does not."""
    if not state.groups.lists_us:
        return None
    names = ", ".join(state.groups.lists_us)
    message = (
        f"PocketIDUserGroup {names} lists this client; take it out of spec.allowedOIDCClients, or delete the group"
    )
    return Waiting(BLOCKED, message, after=BLOCKED_POLL)


def what_was_begun_is_looked_for(state: ClientState) -> Answer:
    """A status without an id knows nothing of a client whose making was not answered, or cut short: one look tells, where there can be one.

    So does it of an id that is not proven: what stands under it by now may be another client.
    """
    spec, instance = state.client.spec, state.instance
    known = state.client.status.client_id and not state.is_doubted
    if known or state.look is not None or spec.is_document or spec.deletion_policy == "Retain":
        return None
    if instance is None or instance.leaves or state.held_back:
        return None
    if state.client.status.instance is None and (state.bond.client_error or not instance.ready):
        return None  # nothing says that there was more of it than now
    return server_can_be_asked(state) or LookThere(instance.key)


def something_is_there(state: ClientState) -> Answer:
    """Without an id nothing was made; without an instance there is nobody to ask. One that is held back keeps no client alive, nor its secrets."""
    id = _id(state)
    if isinstance(state.look, Ambiguous):
        why = "has no id" if not state.client.status.client_id else "proves not that it is the one that was made"
        told = f"client {', '.join(state.look.ids)} may be there for this resource, whose status {why}: it stays; delete it by hand if it is not wanted"
        return Finalized((*state.happened, Event("Warning", "ClientOrphaned", told)))
    if not id or state.gone:
        return Finalized(state.happened)
    if state.held_back:
        told = f"client {id} is that of PocketIDOIDCClient {state.rival} and stays in Pocket-ID"
        return Finalized((*state.happened, Event("Normal", "ClientRetained", told)))
    if told := state.bond.retention_message(f"client {id}", by_policy=state.client.spec.deletion_policy == "Retain"):
        return Finalized((*state.happened, Event("Normal", "ClientRetained", told)))
    if state.instance is None and not state.bond.selection_error:
        told = f"client {id} is let go: its PocketIDInstance is gone, so nobody can be asked"
        return Finalized((*state.happened, Event("Warning", "ClientOrphaned", told)))
    return None


def server_can_be_asked(state: ClientState) -> Answer:
    """The instance is there: it is waited for."""
    why = state.bond.selection_error or state.bond.client_error
    if not why:
        return None
    remedy = "set deletionPolicy to Retain to leave the client in Pocket-ID"
    return Waiting("APIClientNotReady", f"{why}; {remedy}", after=state.settings.resync)


def client_goes(state: ClientState) -> Answer:
    """With its secrets, grants and SCIM provider; the credentials Secret follows its owner."""
    return DeleteClient(_id(state))


def _id(state: ClientState) -> str:
    """As the status has it, else of what only our own create can have made."""
    return state.client.status.client_id or (state.found.id if state.found is not None else "")


DELETION_RULES: Final[tuple[Rule, ...]] = (
    no_group_needs_it, groups_hold_it, worked(Part.IDENTITY), other_instances_are_left, what_was_begun_is_looked_for,
    something_is_there, server_can_be_asked, client_goes,
)  # fmt: skip
