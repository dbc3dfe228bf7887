"""Show and delete grants. A grant that the caller may not see looks like one that does not exist."""

from collections.abc import Sequence
from contextlib import suppress

from moorage.core.meta import JsonObject
from moorage.delegation.audit.events import Event
from moorage.delegation.clients.models import Client
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, Unavailable, not_found
from moorage.delegation.identity.caller import Caller
from moorage.delegation.roles import expand
from moorage.delegation.store.base import Transaction
from moorage.delegation.tokens.claims import Claims, GrantContext
from moorage.delegation.tokens.validation import caller_from_claims
from moorage.delegation.workloads.models import WorkloadGrantee, WorkloadId
from moorage.delegation.workloads.rules import paused_reason, within_ceiling

from .lifecycle import is_orphaned, may_grant_to_workloads
from .models import Grant, PausedReason
from .rules import check_client, is_within_boundary


async def show_grant(ctx: Context, caller: Caller, grant_id: str) -> Grant:
    grant = await ctx.grants.get(grant_id)
    if grant is None and caller.is_resolver and await ctx.grants.was_deleted(grant_id):
        raise ApiError(410, "revoked", "the grant was deleted")
    return await _require_visible(ctx, caller, grant)


async def grantee_clients(ctx: Context, grants: Sequence[Grant]) -> dict[str, Client | None]:
    return {id: await ctx.clients.get(id) for id in {grant.grantee_client_id for grant in grants} if id}


async def paused_reasons(ctx: Context, grants: Sequence[Grant]) -> dict[str, PausedReason | None]:
    """Return by grant ID why an enabled grant cannot be redeemed. A loss comes first, since it can become permanent."""
    losses = {grant.id: grant.loss.paused_reason for grant in grants if grant.enabled and grant.loss}
    return {**await _client_reasons(ctx, grants), **await workload_reasons(ctx, grants), **losses}


async def _client_reasons(ctx: Context, grants: Sequence[Grant]) -> dict[str, PausedReason | None]:
    """The reasons for which their clients pause these grants, by grant ID.

    The reasons are never stored, so they follow every edit of a client.
    """
    clients = await grantee_clients(ctx, grants)
    held = [
        (grant, client) for grant in grants if grant.enabled and (client := clients.get(grant.grantee_client_id or ""))
    ]
    reasons = {grant.id: check_client(grant, client, {}) for grant, client in held}
    if "role_above_ceiling" not in reasons.values():
        return reasons
    with suppress(Unavailable):  # grants stay readable while Keystone is down
        implied = await ctx.keystone.implied_roles.get()
        return {grant.id: check_client(grant, client, implied) for grant, client in held}
    return {id: reason for id, reason in reasons.items() if reason != "role_above_ceiling"}


async def workload_reasons(ctx: Context, grants: Sequence[Grant]) -> dict[str, PausedReason | None]:
    """The reasons for which the current configuration pauses workload grants, by grant ID."""
    reasons: dict[str, PausedReason | None] = {}
    above_ceiling = []
    for grant in grants:
        if not (grant.enabled and isinstance(grant.grantee, WorkloadGrantee)):
            continue
        if reason := paused_reason(grant.grantee, ctx.config):
            reasons[grant.id] = reason
        elif not within_ceiling({role.id: role.name for role in grant.roles}, ctx.config.workloads):
            above_ceiling.append(grant)

    if above_ceiling:
        with suppress(Unavailable):  # their roles may still imply one that is allowed
            ceiling = within_ceiling({role.id: role.name for role in await ctx.keystone.roles()}, ctx.config.workloads)
            implied = await ctx.keystone.implied_roles.get()
            for grant in above_ceiling:
                if expand(grant.role_ids, implied).isdisjoint(ceiling):
                    reasons[grant.id] = "role_above_ceiling"
    return reasons


async def show_workload(ctx: Context, caller: Caller, workload: WorkloadId) -> list[Grant]:
    """Return the visible grants that a login considers, in its order."""
    grants = [grant for grant in await ctx.grants.of_workload(workload) if await is_visible(ctx, caller, grant)]
    if not grants:
        raise not_found("workload")
    return grants


async def delete_workload(ctx: Context, caller: Caller, workload: WorkloadId) -> None:
    """Delete every grant of a workload, including one whose creation got 503 and could still reach the store."""
    if await _may_fence(ctx, caller, workload):
        await ctx.rollback.check()
        await ctx.grants.fence_workloads(workload.project_id)

    grants = await ctx.grants.ever_to_workload(workload)
    if not any([await is_visible(ctx, caller, grant) for grant in grants]):
        raise not_found("workload")

    for grant in grants:
        await _authorize_deletion(ctx, caller, grant)

    for grant in grants:
        try:
            await _delete(ctx, caller, grant, grant.audit_details())
        except ApiError as error:
            if error.status != 404:  # a concurrent deletion of one grant must not spare the others
                raise


async def _may_fence(ctx: Context, caller: Caller, workload: WorkloadId) -> bool:
    """Whether the caller may write a fence for this workload.

    A fence makes the project's concurrent creations start again, so other users must not be able to write one.
    """
    if caller.system or caller.project_id == workload.project_id:
        return True
    return any([await is_visible(ctx, caller, grant) for grant in await ctx.grants.ever_to_workload(workload)])


async def delete_grant(ctx: Context, caller: Caller, grant_id: str) -> None:
    grant = await _require_visible(ctx, caller, await ctx.grants.get(grant_id))
    await _authorize_deletion(ctx, caller, grant)
    await _delete(ctx, caller, grant, grant.audit_details(caller.spiffe_id))


async def _authorize_deletion(ctx: Context, caller: Caller, grant: Grant) -> None:
    target = grant.attributes()
    if await _stands_in_for_grantor(ctx, caller, grant):
        target["grantor_user_id"] = caller.user_id

    await ctx.policy.enforce_change("service_grant:delete", caller, target)


async def _stands_in_for_grantor(ctx: Context, caller: Caller, grant: Grant) -> bool:
    """Whether the caller may act in place of the grantor of an orphaned workload grant.

    A member may delete an orphaned grant like their own. If it stayed, its grantor's return could resume it.
    """
    if not grant.workload or caller.project_id != grant.target.project_id:
        return False
    if await ctx.policy.allows("service_grant:delete", caller, grant.attributes()):
        return False

    return await may_grant_to_workloads(ctx, caller.subject, caller.roles) and await is_orphaned(ctx, grant)


async def delete_own_grant(ctx: Context, claims: Claims) -> None:
    """Delete the grant that a validated token was issued under. This is the only change that such a token may make."""
    caller = caller_from_claims(claims)
    delegation = claims.delegation_context
    grant = await ctx.grants.get(delegation.grant_id) if isinstance(delegation, GrantContext) else None
    grant = await _require_visible(ctx, caller, grant)
    await ctx.policy.enforce("service_grant:delete", caller, grant.attributes())
    await _delete(ctx, caller, grant, grant.audit_details(caller.spiffe_id) | {"jti": claims.jti})


async def _delete(ctx: Context, caller: Caller, grant: Grant, details: JsonObject) -> None:
    async def prepare(transaction: Transaction) -> Event:
        current = await ctx.grants.get(grant.id, transaction)
        if current is None:
            raise not_found("service grant")
        await ctx.grants.replace(transaction, current, None)
        return Event("service_grant.revoke", caller, grant.id, details)

    async with ctx.grants.project_lock(grant):
        await ctx.audit.transact(ctx.store, prepare)


async def is_visible(ctx: Context, caller: Caller, grant: Grant | None) -> bool:
    # The policy is asked about a missing grant too, so that neither its latency nor its failure reveals which exist.
    allowed = await ctx.policy.allows("service_grant:show", caller, grant.attributes() if grant else {})
    return allowed and grant is not None and is_within_boundary(caller, grant)


async def _require_visible(ctx: Context, caller: Caller, grant: Grant | None) -> Grant:
    if await is_visible(ctx, caller, grant) and grant is not None:
        return grant
    raise not_found("service grant")
