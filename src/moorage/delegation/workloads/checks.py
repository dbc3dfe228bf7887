"""The part of `moorage delegation check` that tests the settings for workloads."""

from __future__ import annotations

from collections.abc import AsyncIterator

from moorage.delegation.context import Context
from moorage.delegation.roles import expand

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
