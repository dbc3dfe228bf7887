"""The part of `moorage delegation check` that tests the settings for workloads."""

import time
from collections import Counter
from collections.abc import AsyncIterator

from moorage.delegation.config import Config
from moorage.delegation.context import Context
from moorage.delegation.grants.models import PausedReason
from moorage.delegation.grants.operations import workload_reasons
from moorage.delegation.grants.rules import check_record
from moorage.delegation.roles import expand

from .models import WorkloadGrantee
from .rules import within_ceiling


async def check_workloads(ctx: Context) -> AsyncIterator[str]:
    """Yield warnings, and raise if a listed issuer's keys cannot be fetched."""
    roles = {role.id: role.name for role in await ctx.keystone.roles()}
    ceiling = within_ceiling(roles, ctx.config.workloads)

    known = {name.lower() for name in ceiling.values()}
    if unknown := [name for name in ctx.config.workloads.max_roles if name.lower() not in known]:
        yield f"workloads.max_roles: Keystone has no role named {', '.join(unknown)}. Check the spelling"

    implied = expand(ceiling, await ctx.keystone.implied_roles.get())
    if omitted := sorted(name for id, name in roles.items() if id in implied and id not in ceiling):
        yield (
            f"workloads.max_roles: its roles imply {', '.join(omitted)}, which workloads do not get unless you list"
            " them too. Most APIs need reader to show anything"
        )

    for name, issuer in ctx.config.workload_issuer.items():
        if not await ctx.issuer_keys[issuer.url].refresh():
            yield f"workload_issuer.{name}.jwks_uri: has no key for RS256 or ES256, so every token is refused"

    for cause, count in (await _count_paused(ctx)).items():
        yield f"workloads: this configuration pauses {count} {'grant' if count == 1 else 'grants'} {cause}"


async def _count_paused(ctx: Context) -> Counter[str]:
    causes: Counter[str] = Counter()

    async for grant in ctx.grants.to_workloads():
        assert isinstance(grant.grantee, WorkloadGrantee)
        if check_record(grant, time.time()):
            continue
        if reason := (await workload_reasons(ctx, [grant])).get(grant.id):
            causes[_describe(reason, grant.grantee, ctx.config)] += 1

    return causes


def _describe(reason: PausedReason, grantee: WorkloadGrantee, config: Config) -> str:
    if reason == "role_above_ceiling":
        return "with no role in workloads.max_roles"
    if not grantee.keys:
        return f"for {grantee.issuer!r}, which is not listed or requires further claims"
    if not config.workloads.uploaded_keys:
        return "with uploaded keys, because workloads.uploaded_keys is false"
    return f"with uploaded keys for {grantee.issuer!r}. To avoid that, set uploaded_keys = true in the issuer's section"
