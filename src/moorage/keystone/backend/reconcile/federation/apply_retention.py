"""End the access of a deleted backend's users, and restore it when the backend returns.

The provider's marker changes last in both directions, so an interrupted step is repeated.
"""

from typing import Any, Final

from moorage.keystone.backend.reconcile.adoption.succession import source_digest
from moorage.keystone.backend_settings import markers
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.federation_models import IdentityProvider
from moorage.runtime.spec import Event

from . import lock_users
from .plans import ResumeProvider, RetainProvider, UpdateProvider
from .retention import retention_by
from .state import FederationState
from .withdrawal_records import Record, Withdrawal, delete_record, read_records

_SHORTEST_TTL: Final = 1
"""In minutes. No request removes the group memberships that a login gave, so they are made to expire."""
_UNSET: Final = "unset"


async def retain(
    state: FederationState, identity: Identity, plan: RetainProvider
) -> tuple[UpdateProvider, list[Event]]:
    """End the users' access, and return the update that marks their provider as retained."""
    provider = _provider(state, plan.id)
    earlier = markers.retention_of(provider)
    retention = retention_by(state)

    records = await read_records(identity, provider.id, provider.domain_id)
    if earlier is None:  # then the records of other deletions are about users who were deleted with a former provider
        for record in [item for item in records if item.withdrawal.deletion != retention.deletion]:
            await delete_record(identity, record)
            records.remove(record)

    leavers = await lock_users.find_leavers(state, identity, plan.id, plan.protocols)
    events = await lock_users.lock(identity, leavers.users)
    events += await lock_users.withdraw(identity, leavers, _withdrawal(state, provider), records)

    changes: dict[str, Any] = {"remote_ids": list(plan.remote_ids)} if plan.remote_ids else {}
    serves_anyone = not plan.remote_ids or bool(leavers.spared)
    if earlier and earlier.ttl:
        retention = retention._replace(ttl=earlier.ttl)
    elif leavers.users and not serves_anyone:
        ttl = provider.authorization_ttl
        retention = retention._replace(ttl=_UNSET if ttl is None else str(ttl))
        changes["authorization_ttl"] = _SHORTEST_TTL

    changes = {"description": retention.description} | changes
    return UpdateProvider(plan.id, changes, ", ".join(changes)), events


async def resume(
    state: FederationState, identity: Identity, plan: ResumeProvider
) -> tuple[UpdateProvider, list[Event]]:
    """Restore the users' access, and return the update that gives their provider the backend's marker."""
    assert state.objects is not None, "a plan follows a lookup"
    provider = _provider(state, plan.id)
    protocols = [item.id for item in state.objects.protocols[plan.id]]

    users = await lock_users.created_users(state, identity, plan.id, protocols)
    events = await lock_users.restore(identity, users, await read_records(identity, provider.id, provider.domain_id))
    events += await lock_users.unlock(identity, users)

    changes: dict[str, Any] = {"description": plan.description}
    retention = markers.retention_of(provider)
    if retention and retention.ttl:
        changes["authorization_ttl"] = None if retention.ttl == _UNSET else int(retention.ttl)
    return UpdateProvider(plan.id, changes, "the owner"), events


async def withdraw_roles(state: FederationState, identity: Identity) -> list[Event]:
    desired = state.desired_objects
    withdrawal = _withdrawal(state, _provider(state, desired.provider))

    leavers = await lock_users.find_leavers(state, identity, desired.provider, [desired.protocol])
    return await lock_users.withdraw(identity, leavers, withdrawal, await _records(state, identity, withdrawal.source))


async def restore_roles(state: FederationState, identity: Identity) -> list[Event]:
    desired = state.desired_objects
    users = await lock_users.created_users(state, identity, desired.provider, [desired.protocol])
    return await lock_users.restore(identity, users, await restorable_records(state, identity))


async def restorable_records(state: FederationState, identity: Identity) -> list[Record]:
    """Return the records of earlier backends that identified their users as this one does."""
    return await _records(state, identity, source_digest(state.in_effect))


async def _records(state: FederationState, identity: Identity, source: str) -> list[Record]:
    records = await read_records(identity, state.desired_objects.provider, state.domain_id)
    return [record for record in records if record.withdrawal.source == source]


def _withdrawal(state: FederationState, provider: IdentityProvider) -> Withdrawal:
    source, deletion, _ = retention_by(state)
    return Withdrawal(provider=provider.id, domain=provider.domain_id, source=source, deletion=deletion)


def _provider(state: FederationState, id: str) -> IdentityProvider:
    assert state.objects is not None, "a plan follows a lookup"
    return state.objects.providers[id]
