"""Wait for caches and controllers in reconcile tests."""

from tests.crashpoints import reconcile_until_stable
from tests.waiting import until

from moorage.core.meta import JsonObject, Key
from moorage.core.outcome import Outcome
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .harness import BACKENDS, KEY, NAMESPACE, Harness


async def sync_cache(env: Harness, ctx: ReconcileContext) -> None:
    """Wait until the cache holds what the server holds."""
    for rt in (BACKENDS, KEYSTONE.resource, DEPLOYMENTS, SECRETS):
        listing = await env.client.list(rt)
        stored = {(i["metadata"]["name"], i["metadata"]["resourceVersion"]) for i in listing.items}
        await until(
            lambda rt=rt, stored=stored: (
                stored
                == {
                    (i["metadata"]["name"], i["metadata"]["resourceVersion"])
                    for i in ctx.cache.reflector(rt).peek_all()
                }
            )
        )


async def settle(env: Harness, events: list[Event] | None = None) -> Outcome:
    """Reconcile in a newly started operator until nothing changes."""
    async with env.context() as ctx:
        return await reconcile_until_stable(CONTROLLER, ctx, KEY, events=events)


SECOND = Key(NAMESPACE, "second")


async def reconcile_and_get(env: Harness, key: Key = SECOND) -> tuple[JsonObject | None, list[Event]]:
    """Reconcile once in a fresh process and return the object and its events."""
    events: list[Event] = []
    async with env.context() as ctx:
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, key, events=events)
    return await env.stored(key.name), events
