"""Second looks at credentials Secrets, before a step that cannot be taken back; writes nothing.

Enters: the world and a snapshot. Leaves: when a client of the instance last rotated, and whether an older secret is due; an error when the stored secret is not the one that the
pass believes. Source: seed 004, Client Secret Rotation; spec/pocketid.md 3.11.7; ADR 0023.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from moorage.core import conditions
from moorage.core.cron import EPOCH, moment
from moorage.core.meta import JsonObject, Key, controlled_by, is_terminating
from moorage.kube.errors import Conflict
from moorage.kube.resources import SECRETS
from moorage.pocketid.instance.types import KIND as INSTANCE
from moorage.pocketid.reach import facts_of
from moorage.pocketid.selection import bound_key
from moorage.runtime.world import World

from .render import SCHEDULED_AT, stored
from .rotation import Rotate, Spacing, anchor_of, due, happened
from .secret_snapshot import Mode, mode_of
from .seen import Seen
from .types import KIND


async def confirm_stored(world: World, seen: Seen) -> None:
    """Ask the API server itself: a write that it did not answer may be stored, and the cache behind.

    Raises:
        Conflict: applications read another secret than the snapshot says; the pass is run again.
    """
    key = Key(seen.key.namespace, seen.client.secret_name)
    live = await world.refresh(SECRETS, key)
    if stored(seen.client, live).value != stored(seen.client, seen.kept.live).value:
        raise Conflict(409, "Conflict", f"Secret {key} changed while the client was looked at")


def last_rotation(world: World, instance: Key, now: datetime) -> str | None:
    """The latest scheduled rotation of any client of an instance, as a status holds it; None when there was none."""
    return max(_rotations(world, instance), key=lambda text: happened(text, now) or EPOCH, default=None)


def _rotations(world: World, instance: Key) -> Iterator[str | None]:
    """By the instance, and by the Secrets themselves: a pass may have ended between its Secret and its word to the instance."""
    if (obj := world.cache.get(INSTANCE.resource, instance)) is not None:
        yield facts_of(obj).last_rotated
    for client in world.cache.list(KIND.resource):
        if bound_key(client) == instance and (recorded := client["status"].get("credentials")):
            secret = world.cache.get(SECRETS, Key(client["metadata"]["namespace"], recorded["secretName"]))
            if secret is not None and controlled_by(secret, client["metadata"]["uid"]):
                yield (secret["metadata"].get("annotations") or {}).get(SCHEDULED_AT)


def an_older_one_is_due(world: World, instance: Key, seen: Seen) -> bool:
    """Whether another client of the instance could rotate now, and has gone longer without. Else the same ones would fill every short window."""
    own = _renewed(world.cache.get(KIND.resource, seen.key) or {})
    clients = (obj for obj in world.cache.list(KIND.resource) if bound_key(obj) == instance)
    return any(_renewed(obj) < own and _is_due(obj, seen) for obj in clients if obj["spec"].get("clientSecretRotation"))


def _renewed(obj: JsonObject) -> datetime:
    """When Pocket-ID made the newest secret of a client. Not its anchor: whoever may annotate a Secret could set that back and take every turn."""
    held = (obj.get("status") or {}).get("secrets")
    return moment(held[-1]["created"] if held else None) or EPOCH


def _is_due(obj: JsonObject, seen: Seen) -> bool:
    """Only a client that is Ready as it is declared now can be counted on to take its turn."""
    status, meta = obj["status"], obj["metadata"]
    if is_terminating(obj) or status.get("observedGeneration") != meta["generation"] or not conditions.is_ready(obj):
        return False
    try:
        client = KIND.parse(obj)
    except ValueError:  # its own pass tells
        return False
    anchor = anchor_of(client.status.last_rotated_at, meta["creationTimestamp"], seen.now)
    verdict = due(seen.now, anchor, client.spec.client_secret_rotation, seen.settings.zone, Spacing())
    return mode_of(client) is Mode.OWN and isinstance(verdict, Rotate)
