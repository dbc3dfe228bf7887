"""Second looks at credentials Secrets, before a step that cannot be taken back; writes nothing.

Enters: the world and a snapshot. Leaves: the clients of an instance, and when one of them last rotated; an error when the stored secret is not the one that the
pass believes. Source: seed 004, Client Secret Rotation; spec/pocketid.md 3.11.7; ADR 0023.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from moorage.core.cron import EPOCH
from moorage.core.meta import JsonObject, Key, controlled_by
from moorage.kube.errors import Conflict
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import instance_info
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.tenancy.selection import bound_key
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext

from .render import SCHEDULED_AT, stored
from .rotation import past_time


async def confirm_stored(ctx: ReconcileContext, state: ClientState) -> None:
    """Ask the API server itself: a write that it did not answer may be stored, and the cache behind.

    Raises:
        Conflict: applications read another secret than the snapshot says; the pass is run again.
    """
    key = Key(state.key.namespace, state.client.secret_name)
    live = await ctx.refresh(SECRETS, key)
    if stored(state.client, live).value != stored(state.client, state.credentials.live).value:
        raise Conflict(409, "Conflict", f"Secret {key} changed during the reconcile")


def last_rotation(ctx: ReconcileContext, instance: Key, now: datetime) -> str | None:
    """The latest scheduled rotation of any client of an instance, as a status holds it; None when there was none."""
    return max(_rotations(ctx, instance), key=lambda text: past_time(text, now) or EPOCH, default=None)


def _rotations(ctx: ReconcileContext, instance: Key) -> Iterator[str | None]:
    """By the instance, and by the Secrets themselves: a pass may have ended between its Secret and its word to the instance."""
    if (obj := ctx.cache.get(INSTANCE.resource, instance)) is not None:
        yield instance_info(obj).last_rotated
    for client in clients_of(ctx, instance):
        if recorded := client["status"].get("credentials"):
            secret = ctx.cache.get(SECRETS, Key(client["metadata"]["namespace"], recorded["secretName"]))
            if secret is not None and controlled_by(secret, client["metadata"]["uid"]):
                yield (secret["metadata"].get("annotations") or {}).get(SCHEDULED_AT)


def clients_of(ctx: ReconcileContext, instance: Key) -> list[JsonObject]:
    """The resources that are bound to an instance, of all namespaces."""
    return [obj for obj in ctx.cache.list(KIND.resource) if bound_key(obj) == instance]
