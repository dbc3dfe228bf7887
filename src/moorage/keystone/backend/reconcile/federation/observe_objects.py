"""Read a backend's federation objects from Keystone.

In the steady state this takes one request each for the provider, protocols, mapping and groups, plus the role
assignment queries that `roles.lookup` chooses and the lookups of the objects that logins need.
"""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.roles.comparison import with_other_roles
from moorage.keystone.backend.reconcile.roles.demotions import with_demotions
from moorage.keystone.backend.reconcile.roles.lookup import observe_roles
from moorage.keystone.backend_settings import markers
from moorage.keystone.backend_settings.adoption import may_adopt
from moorage.keystone.backend_settings.federation.desired import (
    DesiredObjects,
    adoption_of,
    applied_of,
    recorded_provider,
)
from moorage.keystone.backend_settings.federation.objects import FederationObjects
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.federation_models import IdentityProvider, MappingRules, Protocol
from moorage.openstack.identity.names import folded
from moorage.runtime.context import ReconcileContext

from .mapping_gate import references_to_test, with_working_rules
from .observe_references import look_up
from .ownership import foreign_users, owned_providers
from .schema_gate import held_switch
from .state import FederationState


async def with_objects(ctx: ReconcileContext, state: FederationState, identity: Identity) -> FederationState:
    """Read everything except the domain. Raises IdentityError if any request fails."""
    desired = state.desired_objects
    providers, mappings = await asyncio.gather(
        _providers(state, desired, identity), _mappings(state, desired, identity)
    )
    protocols = await _protocols(providers, identity)
    found = FederationObjects(providers, protocols)
    for mapping in mappings:
        found = found.with_mapping(mapping)

    found = replace(found, original=await _original(state, desired, found, identity))
    if replaced := await _replaced_mapping(state, desired, found, identity):
        found = replace(found, versions={**found.versions, replaced.id: replaced.version})

    if not state.terminating:
        found = replace(found, references=await look_up(ctx, state, identity, references_to_test(state)))

    state = with_working_rules(replace(state, objects=found))
    if not state.terminating and (held := await held_switch(state, identity)):
        found = replace(found, schema_obstacle=held)
        state = replace(state, objects=found)

    desired = state.desired_objects  # the rules depend on the observed schema version
    found = replace(found, users=await _users(state, desired, found.mappings, identity))
    if state.terminating:
        return replace(state, objects=found)

    groups = await _groups(state, desired, identity)
    roles = await observe_roles(ctx, state, identity, state.requested_assignments, groups)
    taken_by = await _recheck_remote_id(state, desired, identity)
    state = replace(state, objects=replace(found, taken_by=taken_by), roles=roles)
    state = await with_demotions(ctx, state, identity)
    return await with_other_roles(ctx, state, identity, is_resolved=True)


async def _providers(
    state: FederationState, desired: DesiredObjects, identity: Identity
) -> Mapping[str, IdentityProvider]:
    names = [desired.provider, *(item.name for item in applied_of(state.in_effect).identity_providers)]
    found = await asyncio.gather(*(identity.federation.provider(name) for name in dict.fromkeys(names)))
    return {item.id: item for item in found if item}


async def _mappings(state: FederationState, desired: DesiredObjects, identity: Identity) -> list[MappingRules]:
    names = [desired.mapping, *(item.mapping for item in applied_of(state.in_effect).identity_providers)]
    found = await asyncio.gather(*(identity.federation.mapping(name) for name in dict.fromkeys(names)))
    return [item for item in found if item]


async def _original(
    state: FederationState, desired: DesiredObjects, found: FederationObjects, identity: Identity
) -> MappingRules | None:
    provider = found.providers.get(desired.provider)
    is_known = markers.is_marked_by(provider, state.in_effect) or recorded_provider(state.in_effect, desired.provider)
    if is_known and not state.deployed_by:
        adopted = adoption_of(state.in_effect)
        id = adopted.mapping if adopted else None
    else:
        protocol = found.protocol(desired.provider, desired.protocol)
        id = protocol.mapping_id if protocol else None

    if id is None:
        return None
    if id in found.mappings:
        return MappingRules(id, found.mappings[id], found.versions[id])
    return await identity.federation.mapping(id)


async def _replaced_mapping(
    state: FederationState, desired: DesiredObjects, found: FederationObjects, identity: Identity
) -> MappingRules | None:
    """Return the mapping that the protocol uses until it moves to the backend's own."""
    protocol = found.protocol(desired.provider, desired.protocol)
    if protocol is None or protocol.mapping_id == desired.mapping:
        return None
    if found.original and found.original.id == protocol.mapping_id:
        return found.original
    if desired.mapping in found.mappings and not may_adopt(state.in_effect):
        return None  # someone pointed the protocol elsewhere
    return await identity.federation.mapping(protocol.mapping_id)


async def _protocols(providers: Iterable[str], identity: Identity) -> Mapping[str, tuple[Protocol, ...]]:
    names = list(providers)
    found = await asyncio.gather(*(identity.federation.protocols(name) for name in names))
    return dict(zip(names, found, strict=True))


async def _users(
    state: FederationState, desired: DesiredObjects, mappings: Mapping[str, Sequence[JsonObject]], identity: Identity
) -> Mapping[str, str]:
    """Find foreign protocols that use a mapping about to be changed or deleted.

    Keystone lists protocols only per provider, so this queries every provider and runs only when needed.
    """
    names = [id for id in mappings if _will_change(state, desired, id)]
    if not names:
        return {}
    everyone = await _protocols([item.id for item in await identity.federation.providers()], identity)
    found = {id: foreign_users(state, id, everyone) for id in names}
    return {id: user for id, user in found.items() if user}


def _will_change(state: FederationState, desired: DesiredObjects, id: str) -> bool:
    """Whether the mapping is about to be deleted, or overwritten by adoption."""
    if id != desired.mapping or (state.terminating and state.is_external):
        return True
    if state.terminating:  # irrelevant until logins are disabled and the files are unmounted
        return not state.mount.carries and not any(item.enabled for item in owned_providers(state))

    is_current = state.objects is not None and desired.has_mapping_in(state.objects)
    return bool(may_adopt(state.in_effect) or adoption_of(state.in_effect)) and not is_current


async def _groups(state: FederationState, desired: DesiredObjects, identity: Identity) -> Mapping[str, str]:
    """Return the IDs of existing declared and recorded groups, by the backend's spelling of their names."""
    if state.found is None:
        return {}
    names = [group.name for group in desired.groups] + [group.name for group in applied_of(state.in_effect).groups]
    if not names:
        return {}
    found = await identity.access.groups(state.found.id)
    kept = {}
    for name in dict.fromkeys(names):
        if id := found.get(name) or await _in_other_case(state, identity, name, found):
            kept[name] = id
    return kept


async def _in_other_case(state: FederationState, identity: Identity, name: str, found: Mapping[str, str]) -> str:
    """Return the ID of a group that has this name in another spelling, or "".

    Only Keystone knows whether its database takes another spelling for the same group.
    """
    same = [id for other, id in found.items() if folded(other) == folded(name)]
    for record in applied_of(state.in_effect).groups:
        if record.name == name and record.id and record.id in same:
            return record.id

    return await identity.access.group(state.domain_id, name) if same else ""


async def _recheck_remote_id(state: FederationState, desired: DesiredObjects, identity: Identity) -> str:
    """Look up who has the remote ID, but only if the last reconcile found it taken."""
    stored = state.stored(FEDERATION_OBJECTS_READY)
    if stored is None or stored.reason != "RemoteIDTaken":
        return ""
    return await remote_id_owner(state, desired, identity)


async def remote_id_owner(state: FederationState, desired: DesiredObjects, identity: Identity) -> str:
    """Return the foreign identity provider that has the desired remote ID, or ""."""
    own = {desired.provider, *(item.name for item in applied_of(state.in_effect).identity_providers)}
    for provider in await identity.federation.providers():
        if desired.remote_id in provider.remote_ids and provider.id not in own:
            return provider.id
    return ""
