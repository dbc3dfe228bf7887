"""Grant and revoke roles in Keystone. An assignment that is already gone counts as revoked."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import TypeVar

from moorage.keystone.backend.state import BackendState, Failure, Plan
from moorage.openstack.identity.access import Grant
from moorage.openstack.identity.client import Identity, IdentityError, NotFound
from moorage.openstack.identity.errors import ServerFailed
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .backoff import may_be_failed_bind, note_failure
from .state import GrantRoles, RevokeRoles, RolePlan

Item = TypeVar("Item")


async def perform(ctx: ReconcileContext, state: BackendState, identity: Identity, plan: RolePlan) -> BackendState:
    if isinstance(plan, GrantRoles):
        return await _grant(ctx, state, identity, plan)
    return await _revoke(ctx, state, identity, plan)


async def _grant(ctx: ReconcileContext, state: BackendState, identity: Identity, plan: GrantRoles) -> BackendState:
    done: set[Grant] = set()

    async def grant(item: Grant) -> None:
        await identity.access.grant(item)
        done.add(item)

    error = await _send(ctx, state, plan.grants, grant)

    events = [Event("Normal", "RolesGranted", f"granted {len(done)} role assignments to groups")] if done else []
    roles = replace(state.roles, grants=state.roles.grants | done)
    return with_error(replace(state, roles=roles, events=state.events_with(*events)), plan, error)


async def _revoke(ctx: ReconcileContext, state: BackendState, identity: Identity, plan: RevokeRoles) -> BackendState:
    descriptions = dict(plan.grants)
    done: set[Grant] = set()
    revoked: list[str] = []

    async def revoke(item: Grant) -> None:
        with suppress(NotFound):
            await identity.access.revoke(item)
            revoked.append(descriptions[item])
        done.add(item)

    error = await _send(ctx, state, descriptions, revoke)

    why = "the backend is being deleted" if state.terminating else "it is no longer declared"
    events = [Event("Normal", "RoleRevoked", f"revoked {what}: {why}") for what in sorted(revoked)]
    roles = replace(state.roles, grants=state.roles.grants - done, revoked=state.roles.revoked | done)
    return with_error(replace(state, roles=roles, events=state.events_with(*events)), plan, error)


async def _send(
    ctx: ReconcileContext, state: BackendState, grants: Iterable[Grant], request: Callable[[Grant], Awaitable[None]]
) -> IdentityError | None:
    """Send the requests for directory groups one at a time, so that a wrong bind password is tried only once."""
    if state.group_lookup is None:
        return await for_each(grants, request)

    first = None
    for grant in grants:
        try:
            await request(grant)
        except IdentityError as error:
            if may_be_failed_bind(error):
                note_failure(ctx, state, error)
                return error
            if isinstance(error, ServerFailed):  # each further request could block another worker
                return error
            first = first or error
    return first


async def for_each(items: Iterable[Item], request: Callable[[Item], Awaitable[None]]) -> IdentityError | None:
    """Process every item concurrently, then return the first error."""
    results = await asyncio.gather(*map(request, items), return_exceptions=True)
    errors = [result for result in results if isinstance(result, BaseException)]
    bug = next((error for error in errors if not isinstance(error, IdentityError)), None)
    if bug is not None:
        raise bug
    return next((error for error in errors if isinstance(error, IdentityError)), None)


def with_error(state: BackendState, plan: Plan, error: IdentityError | None) -> BackendState:
    if error is None:
        return state
    return replace(state, failure=Failure(plan, str(error), refused=error.status == 400))
