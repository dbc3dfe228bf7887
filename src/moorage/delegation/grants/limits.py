"""Limit a grant to services. Its tokens get them as their audience, which every API enforces."""

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable
from moorage.delegation.store.opening import LIMITED_GRANTS_RESTORED_AT_KEY, RESTORED_AT_KEY
from moorage.delegation.tokens.audience import covers, narrow_audience

from .inheritance import inherited_services
from .models import Grant

_SECOND_HOPS: Final = {
    "block-storage": {
        "image": "for volumes from images",
        "key-manager": "for encrypted volumes",
    },
    "compute": {
        "network": "for a server's ports and security groups",
        "image": "to create a server",
        "block-storage": "for a server's volumes",
    },
    "load-balancer": {
        "network": "to create a load balancer",
        "key-manager": "for TLS listeners",
    },
}
"""The services that an API calls with its caller's token, and when."""


async def choose_services(ctx: Context, requested: Sequence[str] | None, older: Sequence[Grant]) -> tuple[str, ...]:
    """Return the services of a new grant, or nothing if it has no limit."""
    if not requested:
        return inherited_services(older)
    return tuple(narrow_audience(requested, await ctx.keystone.service_types(), field="services"))


def second_hop_warnings(services: Collection[str], catalog: Collection[str]) -> Iterator[str]:
    for first, hops in _SECOND_HOPS.items():
        if not covers(services, [first]):
            continue

        missing = [name for name in hops if covers(catalog, [name]) and not covers(services, [name])]
        if missing:
            needs = "; ".join(f"{name} {hops[name]}" for name in missing)
            yield f"{first} passes the token to services that this grant leaves out. It needs {needs}"


async def check_restore(ctx: Context, grant: Grant) -> None:
    """An older release restores a limited grant without seeing it, and so without replaying its revocation."""
    if not grant.services:
        return

    restore, full_restore = await ctx.store.get(RESTORED_AT_KEY, LIMITED_GRANTS_RESTORED_AT_KEY)
    if restore is None or grant.created_at.timestamp() > int(restore.value):
        return

    if full_restore is None or full_restore.value != restore.value:
        raise Unavailable(
            "the store",
            f"an older release restored the limited grant {grant.id}, which may have been revoked. Delete the grant, or"
            " run `moorage delegation backup`, then `moorage delegation restore` with every node's audit directory",
        )
