"""Apply plans to federation objects in Keystone.

A missing object counts as deleted, and a conflict triggers a lookup. Only `EnableProvider` enables logins.
"""

from collections.abc import Awaitable
from dataclasses import asdict, replace
from typing import Any, Final

from moorage.core.pause import PAUSE
from moorage.keystone.backend.reconcile.plan import Failure
from moorage.keystone.backend.reconcile.roles.apply import for_each, with_error
from moorage.keystone.backend_settings import markers
from moorage.keystone.backend_settings.federation.objects import FederationObjects, SchemaRefusal
from moorage.keystone.backend_settings.mappings.stored_size import size_problem
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY
from moorage.openstack.identity.client import Conflict, Identity, NotFound
from moorage.openstack.identity.errors import NotConnected, ProxyError, Refused, ServerFailed, Unreachable
from moorage.openstack.identity.federation_models import IdentityProvider, MappingRules
from moorage.runtime.spec import Event

from . import apply_retention, lock_users
from .observe_objects import remote_id_owner
from .plans import (
    CreateGroups,
    CreateMapping,
    CreateProtocol,
    CreateProvider,
    DeleteMapping,
    DeleteProtocol,
    DeleteProvider,
    DisableProvider,
    EnableProvider,
    ObjectPlan,
    ReleaseProvider,
    RestoreRoles,
    ResumeProvider,
    RetainMapping,
    RetainProvider,
    UpdateMapping,
    UpdateProtocol,
    UpdateProvider,
    WithdrawRoles,
)
from .state import FederationState

PAUSE_HINT: Final = f"to keep it disabled, first annotate this backend with {PAUSE}=true"


async def perform(state: FederationState, identity: Identity, plan: ObjectPlan) -> FederationState:
    """Apply one plan. Raises IdentityError if Keystone refuses it or does not respond."""
    match plan:
        case CreateProvider() | UpdateProvider() | DisableProvider() | EnableProvider():
            return await _provider(state, identity, plan)
        case CreateMapping() | UpdateMapping():
            return await _mapping(state, identity, plan)
        case CreateProtocol() | UpdateProtocol():
            return await _protocol(state, identity, plan)
        case DeleteProtocol() | DeleteMapping() | DeleteProvider():
            return await _delete(state, identity, plan)
        case RetainMapping(id, user):
            event = Event("Warning", "MappingRetained", f"mapping {id} stays in Keystone: {user} uses it")
            return _updated(state, _objects(state).without_mapping(id), event)
        case ReleaseProvider(id):
            return await _release(state, identity, id)
        case RetainProvider():
            return await _retain(state, identity, plan)
        case ResumeProvider():
            update, events = await apply_retention.resume(state, identity, plan)
            return await _provider(replace(state, events=state.events_with(*events)), identity, update)
        case WithdrawRoles():
            events = await apply_retention.withdraw_roles(state, identity)
            return replace(state, has_withdrawn_roles=True, events=state.events_with(*events))
        case RestoreRoles():
            events = await apply_retention.restore_roles(state, identity)
            return replace(state, has_withdrawn_roles=False, events=state.events_with(*events))
        case CreateGroups():
            return await _groups(state, identity, plan)


# --- identity providers


async def _provider(
    state: FederationState, identity: Identity, plan: CreateProvider | UpdateProvider | DisableProvider | EnableProvider
) -> FederationState:
    """Create or change an identity provider, and return the state with the result.

    On a conflict, record which provider has the remote ID, or the provider that was created concurrently.
    """
    id = plan.provider.id if isinstance(plan, CreateProvider) else plan.id
    try:
        result = await _write_provider(identity, plan)
    except NotFound:
        return _updated(state, _objects(state).without_provider(id))
    except Conflict:
        return await _resolve_conflict(state, identity, plan, id)
    if ignored := _ignored(plan, result):
        return replace(state, failure=Failure(plan, f"identity provider {id}: Keystone did not apply {ignored}"))

    event = _provider_event(plan, result)
    before = state.stored(FEDERATION_OBJECTS_READY)
    if isinstance(plan, EnableProvider) and before is not None and before.is_true:
        event = Event("Warning", event.reason, f"{event.message} again; {PAUSE_HINT}")
    return _updated(state, _objects(state).with_provider(result), event)


async def _release(state: FederationState, identity: Identity, id: str) -> FederationState:
    objects = _objects(state)
    provider = objects.providers[id]
    if markers.owner_of(provider):
        await identity.federation.update_provider(id, {"description": markers.unmarked_description(provider)})

    event = _normal("IdentityProviderReleased", f"identity provider {id} stays in Keystone, and is no longer managed")
    return _updated(state, replace(objects.without_provider(id), released=(*objects.released, id)), event)


async def _retain(state: FederationState, identity: Identity, plan: RetainProvider) -> FederationState:
    update, events = await apply_retention.retain(state, identity, plan)
    state = await _provider(state, identity, update)

    if state.failure is None:
        message = f"identity provider {plan.id} stays in Keystone with its users, until the backend is created again"
        events.append(_normal("IdentityProviderRetained", message))
    return replace(state, events=state.events_with(*events))


async def _write_provider(
    identity: Identity, plan: CreateProvider | UpdateProvider | DisableProvider | EnableProvider
) -> IdentityProvider:
    match plan:
        case CreateProvider(provider):
            return await identity.federation.create_provider(provider)
        case UpdateProvider(id, changes):
            return await identity.federation.update_provider(id, changes)
        case DisableProvider(id, _, remote_ids):
            more = {"remote_ids": list(remote_ids)} if remote_ids else {}
            return await identity.federation.update_provider(id, {"enabled": False, **more})
        case EnableProvider(id):
            return await identity.federation.update_provider(id, {"enabled": True})


def _ignored(plan: ObjectPlan, result: IdentityProvider) -> str:
    """List the requested changes that are missing from Keystone's response."""
    desired: dict[str, Any] = {}
    if isinstance(plan, UpdateProvider):
        desired = dict(plan.changes)
    elif isinstance(plan, DisableProvider | EnableProvider):
        desired = {"enabled": isinstance(plan, EnableProvider)}
    if "remote_ids" in desired:
        desired["remote_ids"] = tuple(sorted(desired["remote_ids"]))
    got = asdict(result) | {"remote_ids": tuple(sorted(result.remote_ids))}
    return ", ".join(name for name, value in desired.items() if got[name] != value)


async def _resolve_conflict(state: FederationState, identity: Identity, plan: ObjectPlan, id: str) -> FederationState:
    objects = _objects(state)
    present = await identity.federation.provider(id)
    if present is not None and isinstance(plan, CreateProvider):
        protocols = {**objects.protocols, id: await identity.federation.protocols(id)}
        return _updated(state, replace(objects.with_provider(present), protocols=protocols))
    if taken_by := await remote_id_owner(state, state.desired_objects, identity):
        return _updated(state, replace(objects, taken_by=taken_by))
    why = f"identity provider {id}: Keystone answered 409, but no other provider has the remote id"
    return replace(state, failure=Failure(plan, why))


def _provider_event(
    plan: CreateProvider | UpdateProvider | DisableProvider | EnableProvider, result: IdentityProvider
) -> Event:
    match plan:
        case CreateProvider():
            return _normal(
                "IdentityProviderCreated",
                f"created identity provider {result.id}, disabled until its configuration is rolled out",
            )
        case UpdateProvider(_, _, what):
            return _normal("IdentityProviderUpdated", f"changed {what} of identity provider {result.id}")
        case DisableProvider(_, why):
            return _normal("IdentityProviderDisabled", f"disabled identity provider {result.id}: {why}")
        case EnableProvider():
            return _normal("IdentityProviderEnabled", f"enabled identity provider {result.id}: users can log in")


# --- mappings and protocols


async def _mapping(state: FederationState, identity: Identity, plan: CreateMapping | UpdateMapping) -> FederationState:
    created = isinstance(plan, CreateMapping)
    write = identity.federation.create_mapping if created else identity.federation.update_mapping
    try:
        result = await write(plan.id, plan.rules, plan.version)
    except NotFound:
        return _updated(state, _objects(state).without_mapping(plan.id))
    except Conflict:
        found = await identity.federation.mapping(plan.id)
        return _updated(state, _objects(state).with_mapping(found or MappingRules(plan.id)))
    except (Refused, ServerFailed, Unreachable, ProxyError) as error:
        if not isinstance(error, NotConnected) and (problem := size_problem(plan.rules)):
            raise type(error)(f"mapping {plan.id}", f"{error.why}. The likely cause: {problem}", error.status) from None

        # The API does not show Keystone's release, and one without schema 3.0 fails with an unhandled exception.
        is_switch = state.desired_objects.starts_revoking
        if not is_switch or state.terminating or isinstance(error, NotConnected | ProxyError):
            raise
        return _updated(state, replace(_objects(state), schema_obstacle=SchemaRefusal(error.why)))

    event = (
        _normal("MappingCreated", f"created mapping {plan.id}")
        if created
        else _normal("MappingUpdated", f"updated mapping {plan.id}")
    )
    return _updated(state, _objects(state).with_mapping(replace(result, rules=plan.rules)), event)


async def _protocol(
    state: FederationState, identity: Identity, plan: CreateProtocol | UpdateProtocol
) -> FederationState:
    created = isinstance(plan, CreateProtocol)
    write = identity.federation.create_protocol if created else identity.federation.update_protocol
    name = f"protocol {plan.protocol.id} of identity provider {plan.provider}"
    try:
        result = await write(plan.provider, plan.protocol)
    except NotFound:
        if created:
            return _updated(state, _objects(state).without_provider(plan.provider))
        return _updated(state, _objects(state).without_protocol(plan.provider, plan.protocol.id))
    except Conflict:
        found = {**_objects(state).protocols, plan.provider: await identity.federation.protocols(plan.provider)}
        return _updated(state, replace(_objects(state), protocols=found))
    event = _normal("ProtocolCreated", f"created {name}") if created else _normal("ProtocolUpdated", f"updated {name}")
    return _updated(state, _objects(state).with_protocol(plan.provider, result), event)


# --- deletions


async def _delete(
    state: FederationState, identity: Identity, plan: DeleteProtocol | DeleteMapping | DeleteProvider
) -> FederationState:
    objects = _objects(state)
    match plan:
        case DeleteProtocol(provider, id):
            # After a rename, a user may already belong to the new provider too.
            events = await lock_users.delete(state, identity, provider, id) if state.terminating else []
            there = await _delete_if_present(identity.federation.delete_protocol(provider, id))
            return _updated(
                state,
                objects.without_protocol(provider, id),
                *events,
                *_deleted(there, f"protocol {id} of identity provider {provider}"),
            )
        case DeleteMapping(id):
            there = await _delete_if_present(identity.federation.delete_mapping(id))
            return _updated(state, objects.without_mapping(id), *_deleted(there, f"mapping {id}"))
        case DeleteProvider(id):
            there = await _delete_if_present(identity.federation.delete_provider(id))
            return _updated(state, objects.without_provider(id), *_deleted(there, f"identity provider {id}"))


async def _delete_if_present(deletion: Awaitable[None]) -> bool:
    """Await a deletion and return whether the object existed."""
    try:
        await deletion
    except NotFound:
        return False
    return True


def _deleted(there: bool, what: str) -> tuple[Event, ...]:
    return (_normal("FederationObjectsDeleted", f"deleted {what}"),) if there else ()


# --- groups


async def _groups(state: FederationState, identity: Identity, plan: CreateGroups) -> FederationState:
    result: dict[str, str] = {}
    events: list[Event] = []

    async def create(item: tuple[str, str | None]) -> None:
        name, description = item
        try:
            result[name] = await identity.access.create_group(plan.domain, name, description)
            events.append(_normal("FederationGroupCreated", f"created group {name!r}"))
        except Conflict as conflict:
            result[name] = await identity.access.group(plan.domain, name)
            if not result[name]:
                raise conflict from None

    error = await for_each(plan.groups, create)
    ordered = {name: result[name] for name, _ in plan.groups if result.get(name)}
    events.sort(key=lambda event: event.message)
    state = replace(state, roles=state.roles.with_groups(ordered), events=state.events_with(*events))
    return with_error(state, plan, error)


# --- state updates


def _objects(state: FederationState) -> FederationObjects:
    return state.objects or FederationObjects()


def _updated(state: FederationState, objects: FederationObjects, *events: Event) -> FederationState:
    return replace(state, objects=objects, events=state.events_with(*events))


def _normal(reason: str, message: str) -> Event:
    return Event("Normal", reason, message)
