"""Reads everything that one pass over an instance needs; writes nothing.

Enters: the world and a key. Leaves: a snapshot. One request to the server: the version, which only the owner of a valid key is told; and the list of
clients, which only an administrator's key is shown, as the clients of the instance share it. A server that is deployed is asked once its pod runs.
Source: spec/pocketid.md 2.1.
"""

from __future__ import annotations

from collections import Counter
from datetime import datetime

from moorage.core.meta import JsonObject, Key, key_of
from moorage.pocketid import metrics
from moorage.pocketid.lifecycle.client_factory import Lists, NotReachable, facts_of, forget_unnamed, lists_of, reach
from moorage.pocketid.rest.client import Forbidden, PocketID, PocketIDError, RateLimited, ServerFailed, Unreachable
from moorage.pocketid.rest.errors import InvalidResponse
from moorage.pocketid.settings import settings
from moorage.pocketid.tenancy.selection import home, one_server
from moorage.pocketid.types.instance import KIND
from moorage.pocketid.types.oidcclient import KIND as CLIENT
from moorage.runtime.context import ReconcileContext
from moorage.runtime.projection import rolled_out

from .observe_bound import bound_to, keys_for
from .state import Bound, InstanceState, Look, Trouble, Unknown
from .workload.observe import children
from .workload.render import address


async def observe(ctx: ReconcileContext, key: Key) -> InstanceState | None:
    """The snapshot of one instance, None when it is gone."""
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        metrics.forget(KIND.kind, key)
        forget_unnamed(ctx)
        return None
    instance, resync, now = KIND.parse(obj), settings().resync, ctx.now()
    bound = bound_to(ctx, key) if instance.metadata.deletion_timestamp else Bound()
    keys = keys_for(ctx, obj)
    if instance.spec.external is not None:
        fault, look = await _asked(ctx, obj)
        crowd = crowd_of(ctx, obj)
        return InstanceState(instance, facts_of(obj).url, fault, look, resync, now, None, bound, keys, crowd)
    here = await children(ctx, instance)
    runs = rolled_out(here.child(instance.spec.deployment_type, instance.metadata.name))
    fault, look = await _asked(ctx, obj) if runs else ("", None)
    return InstanceState(instance, address(instance), fault, look, resync, now, here, bound, keys, crowd_of(ctx, obj))


async def _asked(ctx: ReconcileContext, obj: JsonObject) -> tuple[str, Look | None]:
    """Why nobody could be asked, and what the server said."""
    client = reach(ctx, obj)
    if isinstance(client, NotReachable):
        return client.why, None
    return "", await _look(client, lists_of(ctx, client.url), ctx.now())


async def _look(client: PocketID, lists: Lists, now: datetime) -> Look:
    try:
        version = await client.get_current_version()
        return await _shown(client, lists, now) or version if version.is_supported else version
    except RateLimited as error:
        return Unknown(Trouble.UNREACHABLE, str(error), error.wait)
    except (Unreachable, ServerFailed) as error:
        return Unknown(Trouble.UNREACHABLE, str(error))
    except PocketIDError as error:
        return Unknown(Trouble.REFUSED, str(error))


async def _shown(client: PocketID, lists: Lists, now: datetime) -> Unknown | None:
    """Why the key may not what every object of the instance needs; None when it may. With the key of a plain user anybody could name any server, and be Ready.

    Raises:
        PocketIDError: nobody answered.
    """
    try:
        await lists.clients.get(client.reader, client.outline_oidc_clients, now, settings().resync)
    except Forbidden as error:
        return Unknown(Trouble.FORBIDDEN, str(error))
    except InvalidResponse:
        return None  # its first page was shown; that the whole is too much is told where it is needed
    return None


def crowd_of(ctx: ReconcileContext, instance: JsonObject) -> str:
    """How many clients are looked at one by one, and which namespace has the most of them; "" while the list holds them all."""
    url = facts_of(instance).url
    sketched = lists_of(ctx, url).clients.those(lambda client: not client.whole) if url else ()
    if not sketched:
        return ""
    ids = {client.id for client in sketched}
    said = f"{len(ids)} clients are too large for the list that all share and are looked at one by one"
    spaces = Counter(_spaces(ctx, instance, ids))
    if not spaces:
        return said
    space, count = min(spaces.items(), key=lambda item: (-item[1], item[0]))
    return f"{said}, {count} of them of namespace {space}: a ResourceQuota on count/{CLIENT.resource.plural}.{CLIENT.resource.group} bounds them"


def _spaces(ctx: ReconcileContext, instance: JsonObject, ids: set[str]) -> list[str]:
    """The namespace of each resource that has one of them at this server."""
    instances = ctx.cache.list(KIND.resource)
    return [
        key_of(item).namespace
        for item in ctx.cache.list(CLIENT.resource)
        if (item.get("status") or {}).get("clientID") in ids
        and (there := home(item, instances)) is not None
        and one_server(instance, there)
    ]
