"""The policy of the client itself: which instance, whose client, created or adopted. Until all of it holds nothing else is done.

Enters: a snapshot. Leaves: the next plan, or what holds the pass up. Pure.
Source: spec/pocketid.md 3.2 to 3.4, 3.12; case B74; decisions, Pocket-ID 3.
"""

from __future__ import annotations

from typing import Final

from moorage.core.outcome import Failed, Stalled, Waiting
from moorage.pocketid.oidcclient.credentials.state import Mode, mode_of
from moorage.pocketid.oidcclient.plans import (
    CreateClient,
    HoldForGroups,
    Look,
    Part,
    RefreshMetadata,
    RemoveAnnotation,
)
from moorage.pocketid.oidcclient.rule import Answer, Rule, not_known, told, worked
from moorage.pocketid.oidcclient.sizes import excess
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Fault, Found
from moorage.pocketid.types.oidcclient import GROUP_FINALIZER, REFRESH
from moorage.pocketid.types.references import ALLOW_WEAKER

from .adoption import weakened_settings
from .authorization import overreach
from .desired import create_body, is_newborn
from .moves import the_way_is_written_down


def instance_is_selected(state: ClientState) -> Answer:
    return state.bond.require_selected(state.settings.resync)


def nobody_else_claims_it(state: ClientState) -> Answer:
    """Two resources, one client: the later one is held back before it touches anything."""
    if not state.held_back:
        return None
    message = f"PocketIDOIDCClient {state.rival} claims this client already; set another spec.name or spec.clientID, or delete one of the two"
    return Waiting("Conflict", message, after=state.settings.resync)


def instance_is_ready(state: ClientState) -> Answer:
    return state.bond.require_ready(state.settings.resync, keep_ready=False)


def api_client_is_there(state: ClientState) -> Answer:
    return state.bond.require_client(state.settings.resync, keep_ready=False)


def its_id_is_no_way_up(state: ClientState) -> Answer:
    """What stands in front of a server may make `/api/oidc/clients/..` of it."""
    if not state.client.spec.is_a_way_up:
        return None
    message = f"spec.clientID is {state.client.spec.client_id!r}, dots alone, which in an address are a way up; recreate this resource with another one"
    return Stalled(Part.IDENTITY.reason, message)


def its_lists_are_bounded(state: ClientState) -> Answer:
    """An object that is older than the bound, or was written while nobody judged it."""
    found = excess(state.client.spec)
    return None if found is None else Stalled(Part.IDENTITY.reason, f"{found.path} {found.why}")


def groups_hold_it(state: ClientState) -> Answer:
    """Our second finalizer stands while a group lists the client, and until the status says that all of them are gone."""
    told = state.client.status.groups_vanished or state.terminating
    desired = bool(state.groups.lists_us) or (state.groups.vanished and not told)
    held = GROUP_FINALIZER in state.client.metadata.finalizers
    if desired == held or HoldForGroups(desired) in state.done:
        return None
    return HoldForGroups(desired)


def look_worked(state: ClientState) -> Answer:
    """A failed look is not a fact."""
    if state.look is None:
        return Failed(Part.LOOK.reason, "Pocket-ID was not asked")
    return not_known(Part.LOOK.reason, state.look)


def it_may_be_had(state: ClientState) -> Answer:
    """A client that exists is not for every namespace that the instance admits."""
    why = overreach(state)
    return Stalled("NotPermitted", why) if why else None


def adoption_weakens_nothing(state: ClientState) -> Answer:
    """Leave an existing client untouched until the spec covers its security settings."""
    settings = weakened_settings(state)
    if not settings:
        return None
    message = (
        f"adoption would weaken the existing client. To keep its settings, declare {'; '.join(settings)}."
        f' To accept the weaker settings, set annotation {ALLOW_WEAKER}: "true"'
    )
    return Waiting("AdoptionBlocked", message, after=state.settings.resync)


def name_is_unambiguous(state: ClientState) -> Answer:
    """Adoption by name takes one client or none (B74)."""
    if not isinstance(state.look, Ambiguous):
        return None
    message = (
        f"{len(state.look.ids)} clients in Pocket-ID have the name {state.shown_name!r} ({', '.join(state.look.ids[:8])});"
        " rename all but one, or recreate this resource with spec.clientID"
    )
    return Waiting(Part.IDENTITY.reason, message, after=state.settings.resync)


def client_exists(state: ClientState) -> Answer:
    """Create it; a bad reference creates nothing, and a metadata document is registered by the application alone.

    A recorded client that is lost is forgotten before, where a first secret is stored for a client that is new, and for no other.
    """
    if not isinstance(state.look, Absent):
        return None
    if state.client.spec.is_document:
        message = "Pocket-ID makes this client when the application first authorizes"
        return Waiting("AwaitingFirstAuthorization", message, after=state.settings.resync)
    if state.created:
        return Failed(Part.IDENTITY.reason, "the client was created and is gone again")
    if state.groups.faults:
        return told(state.groups.faults[0], state)
    if isinstance(state.identities, Fault):
        return told(state.identities, state)
    if state.look.lost and mode_of(state.client) is Mode.KEPT:
        return Waiting("Creating", "the client is about to be created anew", after=0.0)
    return CreateClient(create_body(state))


def its_id_is_written_down(state: ClientState) -> Answer:
    """Before a client gets the name that people see: until then its first name says that it is ours, from then on its id."""
    found = state.found
    if found is None or state.is_recorded or not is_newborn(state, found):
        return None
    return Waiting("Creating", "the client was created, and its id is being written down", after=0.0)


def metadata_is_refreshed(state: ClientState) -> Answer:
    """The request is taken away before the call, so that a document that fails is not fetched again and again."""
    if state.annotations.get(REFRESH) == "true":
        why = "" if state.is_document else "only a client with a metadata document has metadata to refresh"
        return RemoveAnnotation(REFRESH, why)
    if state.refreshing and Part.REFRESH not in state.failures:
        return RefreshMetadata()
    return None


CLIENT_RULES: Final[tuple[Rule, ...]] = (
    instance_is_selected, nobody_else_claims_it, instance_is_ready, api_client_is_there, its_id_is_no_way_up, its_lists_are_bounded, groups_hold_it,
    worked(Part.IDENTITY), look_worked, it_may_be_had, name_is_unambiguous, adoption_weakens_nothing,
    the_way_is_written_down, client_exists, its_id_is_written_down,
)  # fmt: skip


def read_back(state: ClientState) -> Answer:
    """Ready is said of what the server has, not of what it was sent."""
    return Look() if isinstance(state.look, Found) and state.look.dirty else None
