"""Create a grant: check the grantor, the grantee, the roles and the quotas."""

import hashlib
import time
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from moorage.delegation.audit.events import Event
from moorage.delegation.clients.models import SERVICE_GRANT, Client, DelegationPolicy
from moorage.delegation.context import Context
from moorage.delegation.errors import ApiError, forbidden, invalid_request
from moorage.delegation.identity.caller import Caller
from moorage.delegation.identity.models import Access, Named
from moorage.delegation.models import utcnow
from moorage.delegation.roles import NO_CEILING, Ceiling, expand, without_imitations
from moorage.delegation.store.base import Transaction
from moorage.delegation.workloads.models import WorkloadGrantee
from moorage.delegation.workloads.rules import MAX_GRANTS_PER_NAME, build_grantee, within_ceiling

from . import rules
from .federation import read_federation
from .inheritance import older_grants, source_of_roles
from .lifecycle import disable_expired, may_grant_to_workloads
from .limits import choose_services
from .models import ClientGrantee, CreatedVia, Grant, GrantCreate, Grantee, Target, UserGrantee
from .repository import enabled_counter, new_grant_id, project_counter

_IDEMPOTENCY_SECONDS: Final = 86400


class QuotaExceeded(ApiError):
    def __init__(self, limit: int, what: str) -> None:
        super().__init__(429, "quota_exceeded", f"the limit of {limit} {what} is reached; delete unused ones")


async def create_grant(
    ctx: Context, caller: Caller, request: GrantCreate, idempotency_key: str = "", *, cap_roles: bool = False
) -> Grant:
    request = request.normalized()
    rules.check_not_delegated(caller, ctx.config.delegation)
    rules.check_target(caller, request.project_id, ctx.config.delegation)
    grantee, client = await _find_grantee(ctx, caller, request)
    policy = client.policy if client else DelegationPolicy()
    await ctx.keystone.check_clock()
    now = utcnow()
    limits = await _expiry_limits(ctx, caller, grantee, policy, now)
    expires_at = rules.choose_expiry(request.expires_at, limits, now)

    older = await older_grants(ctx, caller.project_id, grantee)
    services = await choose_services(ctx, request.services, older)

    access = await ctx.keystone.access(caller.subject)
    if ctx.config.delegation.actor_labels:
        access = replace(access, roles=without_imitations(access.roles))

    if isinstance(grantee, WorkloadGrantee):
        roles = await _choose_workload_roles(ctx, caller, request, source_of_roles(older, grantee), access)
    elif client:
        roles = rules.choose_roles(request.roles, caller, access, client.ceiling, cap=cap_roles)
    else:
        # A user has no ceiling, but gets a privileged role only if the request names it.
        ceiling = NO_CEILING if request.roles else Ceiling()
        roles = rules.choose_roles(request.roles, caller, access, ceiling, holder="by default, another user")

    grant = Grant(
        id=new_grant_id(for_workload=request.grantee_workload is not None, limited=bool(services)),
        domain_id=caller.user_domain_id,
        grantor_user_id=caller.user_id,
        grantee=grantee,
        target=Target(project_id=caller.project_id),
        project_domain_id=caller.project_domain_id,
        grantor_name=access.user.name if access.user else None,
        project_name=access.project.name if access.project else None,
        expires_at=expires_at,
        roles=roles,
        services=services,
        description=request.description,
        created_at=now,
        created_via=CreatedVia(auth_method=caller.auth_type.value, app_cred_id=caller.app_cred_id or None),
        ends_with_credential=bool(caller.app_cred_id) and ctx.config.delegation.cascade_app_cred,
    )
    await ctx.policy.enforce("service_grant:create", caller, grant.attributes())
    grant = grant.model_copy(update={"federation": await read_federation(ctx.keystone, grant, access)})

    await ctx.writability.require_room()
    await ctx.keys.ensure(grant.domain_id)
    earlier: Grant | None = None

    async def prepare(transaction: Transaction) -> Event | None:
        nonlocal earlier
        if idempotency_key and (earlier := await _claim_key(ctx, transaction, idempotency_key, request, grant)):
            return None
        _check_quotas(ctx, grant, policy, await ctx.grants.replace(transaction, None, grant))
        return Event("service_grant.create", caller, grant.id, grant.audit_details())

    async def commit() -> None:
        async with ctx.grants.project_lock(grant):
            await ctx.audit.transact(ctx.store, prepare)

    try:
        await commit()
    except QuotaExceeded:
        await disable_expired(ctx)  # grants that expired since the last sweep are still counted
        await commit()
    return earlier or grant


async def _find_grantee(ctx: Context, caller: Caller, request: GrantCreate) -> tuple[Grantee, Client | None]:
    if request.grantee_workload:
        return build_grantee(request.grantee_workload, ctx.config), None
    if request.grantee_user_id:
        return await _find_user(ctx, caller, request.grantee_user_id), None
    client = await ctx.clients.get(request.grantee_client_id or "")
    if client is None or not (client.serves(caller.user_domain_id) and client.may_use(SERVICE_GRANT)):
        message = "grantee_client_id: no such service accepts grants; choose one from /v4/delegatable-services"
        raise ApiError(404, "not_found", message)
    return ClientGrantee(client_id=client.client_id, client_domain_id=client.domain_id), client


async def _find_user(ctx: Context, caller: Caller, user_id: str) -> UserGrantee:
    options = ctx.config.delegation
    if not options.human_grantees:
        raise invalid_request("grantee_user_id: grants to users are turned off in this cloud (human_grantees)")
    user = await ctx.keystone.user(user_id)
    visible = user and user.enabled and (user.domain_id == caller.user_domain_id or options.cross_domain_human_grantees)
    if user is None or not visible or user.id == caller.user_id:
        raise invalid_request("grantee_user_id: must be the ID of another enabled user that you may delegate to")
    return UserGrantee(user_id=user.id)


async def _choose_workload_roles(
    ctx: Context, caller: Caller, request: GrantCreate, older: Grant | None, access: Access
) -> tuple[Named, ...]:
    held = rules.delegable_roles(caller, access)
    if not await may_grant_to_workloads(ctx, caller.subject, held):
        raise forbidden("policy does not allow workload_grant:create; by default, it needs a stored member role")

    ceiling = within_ceiling(held, ctx.config.workloads)
    if not ceiling:  # an empty Ceiling would be the default one
        raise forbidden("roles: a workload may hold none of your roles on the project", "role_above_ceiling")

    if older and not request.roles:
        current = expand(older.role_ids, await ctx.keystone.implied_roles.get())
        ceiling = {id: name for id, name in ceiling.items() if id in current}
        if not ceiling:
            raise invalid_request(f"roles: you can grant none of those of the older grant {older.id}; name the roles")

    return rules.choose_roles(request.roles, caller, access, Ceiling(ceiling), holder="a workload")


async def _expiry_limits(
    ctx: Context, caller: Caller, grantee: Grantee, policy: DelegationPolicy, now: datetime
) -> dict[str, datetime]:
    limits = {}
    if grantee.type == "workload" and (seconds := ctx.config.workloads.max_grant_lifetime):
        limits["the cloud's max_grant_lifetime for workloads"] = now + timedelta(seconds=seconds)
    if policy.max_grant_lifetime:
        limits["the service's max_grant_lifetime"] = now + timedelta(seconds=policy.max_grant_lifetime)
    if caller.app_cred_id:
        credential = await ctx.keystone.application_credential(caller.user_id, caller.app_cred_id)
        if credential is None or credential.project_id != caller.project_id:
            raise forbidden("the application credential is not valid for this project", "delegated_chain")
        if credential.expires_at:
            limits["the application credential's expiry"] = credential.expires_at.replace(microsecond=0)
    return limits


def _check_quotas(ctx: Context, grant: Grant, policy: DelegationPolicy, counts: dict[str, int]) -> None:
    options = ctx.config.delegation
    if counts[project_counter(grant)] > options.max_grants_per_project:
        raise QuotaExceeded(options.max_grants_per_project, "stored grants per project")
    enabled = counts[enabled_counter(grant)]
    if grant.grantee_user_id and enabled > options.max_user_grants_per_grantor:
        raise QuotaExceeded(options.max_user_grants_per_grantor, "grants to other users")
    if grant.workload and enabled > MAX_GRANTS_PER_NAME:
        raise QuotaExceeded(MAX_GRANTS_PER_NAME, "enabled grants per workload")
    if policy.max_grants_per_project and enabled > policy.max_grants_per_project:
        raise QuotaExceeded(policy.max_grants_per_project, "grants per project for this service")


async def _claim_key(
    ctx: Context, transaction: Transaction, idempotency_key: str, request: GrantCreate, grant: Grant
) -> Grant | None:
    """Reserve an idempotency key for `grant`, or return the grant that an earlier request with it created."""
    key = f"idempotency/{grant.grantor_user_id}/{hashlib.sha256(idempotency_key.encode()).hexdigest()}"
    digest = hashlib.sha256(request.fingerprint() + grant.created_via.to_bytes()).hexdigest()
    (entry,) = await ctx.store.get(key)
    if entry is None:
        transaction.expect(key, None)
        transaction.put(key, f"{digest} {grant.id}".encode(), keep_until=time.time() + _IDEMPOTENCY_SECONDS)
        return None
    earlier_digest, earlier_id = entry.value.decode().split()
    if earlier_digest == digest and (earlier := await ctx.grants.get(earlier_id)):
        return earlier
    raise ApiError(409, "conflict", "Idempotency-Key: used for another request or a deleted grant; use a new key")
