"""Find a client in Pocket-ID by recorded ID, declared ID, the ID in its credentials Secret or exact name.

A recorded client missing from the shared list is fetched directly before it counts as deleted.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from moorage.core.cron import moment
from moorage.pocketid.lifecycle.client_factory import ServerCache
from moorage.pocketid.lifecycle.removal import Remover
from moorage.pocketid.oidcclient.credentials.render import stored_client_id
from moorage.pocketid.oidcclient.plans import Part
from moorage.pocketid.oidcclient.state import Absent, Ambiguous, ClientState, Found, Lookup, Registration
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import SHORTEST_WAIT, NotFound, PocketIDError, RateLimited
from moorage.pocketid.rest.models import CIMD, Client, nfc
from moorage.runtime.rules import Unknown

from .authorization import is_proven, was_replaced
from .desired import derived_id, has_ownership_marker, next_id, own_id

MAX_AGE_FOR_NAME_LOOKUP: Final = 10.0
"""Seconds. Kept short because a name missing from the list triggers a create."""


async def find_client(state: ClientState, remote: PocketID, cache: ServerCache) -> Lookup:
    try:
        found = await _find(state, remote, cache)
        if (
            isinstance(found, Found)
            and not found.fresh
            and (not found.client.whole or _must_be_fresh(state, found.client))
        ):
            return Found(await fetch(remote, cache, found.client.id), fresh=True)
        return found
    except NotFound:
        return Unknown("the client was deleted during the lookup", SHORTEST_WAIT)
    except PocketIDError as error:
        return unknown(error)


def _must_be_fresh(state: ClientState, client: Client) -> bool:
    """Whether the client must be fetched by itself, instead of being taken from a list.

    Lists omit groups, and are too stale for ownership decisions or a pending readback.
    """
    has_declared_id = state.client.spec.client_id is not None
    unrecognized = has_declared_id and was_replaced(replace(state, lookup=Found(client)))
    readback_pending = any(item.reason == Part.LOOKUP.reason for item in state.client.status.conditions)
    return (
        unrecognized or readback_pending or state.groups.restricted is not False or has_ownership_marker(state, client)
    )


def unknown(error: PocketIDError) -> Unknown:
    if isinstance(error, RateLimited):
        return Unknown(str(error), error.wait)
    return Unknown(str(error))


async def fetch(remote: PocketID, cache: ServerCache, id: str) -> Client:
    """Fetch a client and update the shared list, also on `NotFound`."""
    try:
        client = await remote.get_oidc_client(id)
    except NotFound:
        cache.clients.forget(id)
        raise
    cache.clients.note(client)
    return client


def client_remover(remote: PocketID) -> Remover:
    return Remover(remote.delete_oidc_client, remote.get_oidc_client, remote.outline_oidc_clients)


async def _find(state: ClientState, remote: PocketID, cache: ServerCache) -> Lookup:
    listed = await cache.clients.get(remote.reader, remote.outline_oidc_clients, state.now, state.settings.resync)
    known = state.known_id
    declared = state.client.spec.client_id
    lost = False
    move_id = state.move_record.client_id if state.move_record is not None else None

    for id in dict.fromkeys(item for item in (known or move_id or own_id(state), declared) if item):
        if id in listed:
            return Found(listed[id])
        if id != known and not state.client.spec.is_document:
            continue  # the create reveals whether the ID is taken
        try:
            return Found(await fetch(remote, cache, id), fresh=True)
        except NotFound:
            lost = lost or id == known

    if declared is not None:
        return Absent(lost)
    if stored := _named_by_secret(state, listed):
        return Found(stored)
    return await _find_by_name(state, remote, cache, lost=lost)


def _named_by_secret(state: ClientState, listed: Mapping[str, Client]) -> Client | None:
    """Find the client whose ID is in the credentials Secret, to recognize it after the status was lost.

    The resource's namespace can edit the Secret, so this proves nothing.
    """
    if state.client.status.client_id or state.client.spec.client_id:
        return None

    client = listed.get(stored_client_id(state.client, state.credentials.live))
    is_available = client is not None and client.client_type != CIMD and state.claimed(client.id) is None
    return client if is_available else None


async def find_at_instance(
    state: ClientState, registration: Registration | None, remote: PocketID, cache: ServerCache
) -> Found | Ambiguous | Absent:
    """Find this resource's client on a previous instance, or on the bound one if `registration` is None.

    Only a provably owned client is `Found`; a possible match is `Ambiguous`.
    """
    needs_proof = state.is_unproven if registration is None else registration.unproven
    id = registration.id if registration is not None else state.known_id
    if id:
        try:
            client = await fetch(remote, cache, id)
        except NotFound:
            await client_remover(remote).confirm_absence(id)
            return Absent()
        proven = not needs_proof or is_proven(state, client, home=registration is None or registration.home)
        return Found(client, fresh=True) if proven else Ambiguous((id,))

    place = registration or state.instance
    assert place is not None
    key = place.key
    by_id = await cache.clients.get(remote.reader, remote.outline_oidc_clients, state.now, MAX_AGE_FOR_NAME_LOOKUP)
    listed = by_id.values()

    derived = (derived_id(state.client.metadata.uid, key), next_id(state, key))
    ours = (item for item in listed if item.id in derived or has_ownership_marker(state, item))
    at = registration.key if registration is not None else None
    if (found := next((item for item in ours if state.claimed(item.id, at) is None), None)) is not None:
        return Found(found) if found.whole else Found(await fetch(remote, cache, found.id), fresh=True)

    trusted = state.binding.trusted if registration is None else registration.trusted
    if trusted and registration is None and (stored := _named_by_secret(state, by_id)):
        return Found(await fetch(remote, cache, stored.id), fresh=True)

    similar = tuple(item.id for item in listed if _matches_spec(state, item)) if trusted else ()
    return Ambiguous(similar) if similar else Absent()


def _matches_spec(state: ClientState, client: Client) -> bool:
    declared = state.client.spec.client_id
    if declared is not None:
        return client.id == declared
    return (
        client.client_type != CIMD and nfc(client.name) == nfc(state.display_name) and state.claimed(client.id) is None
    )


async def _find_by_name(state: ClientState, remote: PocketID, cache: ServerCache, *, lost: bool) -> Lookup:
    """Use a list newer than the resource, so that a client created manually just before is adopted."""
    result = moment(state.client.metadata.creation_timestamp)
    age = MAX_AGE_FOR_NAME_LOOKUP if result is None else (state.now - result).total_seconds()
    await cache.clients.get(remote.reader, remote.outline_oidc_clients, state.now, min(MAX_AGE_FOR_NAME_LOOKUP, age))
    found = [item for item in cache.clients.named(nfc(state.display_name)) if item.client_type != CIMD]
    free = [item for item in found if state.claimed(item.id) is None]
    match free or found:
        case []:
            return Absent(lost)
        case [only]:
            return Found(only)
        case several:
            return Ambiguous(tuple(sorted(item.id for item in several)))
