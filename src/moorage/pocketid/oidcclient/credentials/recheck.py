"""Recheck the stored secret and the rotation schedule before irreversible steps (ADR 0023)."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from datetime import datetime

from moorage.core import conditions
from moorage.core.cron import EPOCH, moment
from moorage.core.meta import JsonObject, Key, annotations_of, controlled_by, is_terminating, key_of, status_of
from moorage.kube.errors import Conflict
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import instance_info
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.tenancy.selection import bound_key
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND
from moorage.runtime.context import ReconcileContext

from .observe import rotation_of
from .render import SCHEDULED_AT, stored
from .rotation_schedule import Rotate, Spacing, anchor_of, due, past_time
from .state import Mode, mode_of


async def confirm_stored(ctx: ReconcileContext, state: ClientState) -> None:
    """Raise `Conflict` if the stored secret changed. Bypass the cache, since an unanswered write may have succeeded."""
    key = Key(state.key.namespace, state.client.secret_name)
    live = await ctx.refresh(SECRETS, key)
    if stored(state.client, live).value != stored(state.client, state.credentials.live).value:
        raise Conflict(409, "Conflict", f"Secret {key} changed during the reconcile")


async def recheck_rotation(ctx: ReconcileContext, state: ClientState) -> ClientState:
    """Lock the instance for the rest of the reconcile, and evaluate the schedule against its latest rotation."""
    assert state.instance is not None
    assert state.secrets is not None
    instance = state.instance.key
    secrets = state.secrets
    await ctx.locks.acquire((INSTANCE.resource, instance))
    last = await _last_rotation(ctx, instance)
    state = replace(state, now=ctx.now())  # the window may have closed meanwhile
    rotation = rotation_of(
        state, state.history, last, older_is_due=_older_secret_is_due(state, _clients_of(ctx, instance))
    )
    return replace(state, secrets=replace(secrets, rotation=rotation))


async def _last_rotation(ctx: ReconcileContext, instance: Key) -> str | None:
    """Return the time of the latest scheduled rotation on an instance."""
    times = [text async for text in _rotations(ctx, instance)]
    now = ctx.now()
    return max(times, key=lambda text: past_time(text, now) or EPOCH, default=None)


async def _rotations(ctx: ReconcileContext, instance: Key) -> AsyncIterator[str | None]:
    """Read the Secrets too, because a reconcile may have stopped before updating the instance."""
    if (obj := ctx.cache.get(INSTANCE.resource, instance)) is not None:
        yield instance_info(obj).last_rotated
    for client in _clients_of(ctx, instance):
        if recorded := client["status"].get("credentials"):
            key = Key(client["metadata"]["namespace"], recorded["secretName"])
            secret = ctx.cache.peek(SECRETS, key)
            if secret is not None and SCHEDULED_AT in annotations_of(secret):
                secret = await ctx.read(SECRETS, key)
            if secret is not None and controlled_by(secret, client["metadata"]["uid"]):
                yield annotations_of(secret).get(SCHEDULED_AT)


def _clients_of(ctx: ReconcileContext, instance: Key) -> list[JsonObject]:
    return [obj for obj in ctx.cache.list(KIND.resource) if bound_key(obj) == instance]


def _older_secret_is_due(state: ClientState, clients: Sequence[JsonObject]) -> bool:
    """Whether a client with an older secret could rotate now.

    Without this, the same clients would fill every window.
    """
    own_time = next((_newest_secret_time(obj) for obj in clients if key_of(obj) == state.key), EPOCH)
    return any(
        _newest_secret_time(obj) < own_time and _is_due(obj, state)
        for obj in clients
        if obj["spec"].get("clientSecretRotation")
    )


def _newest_secret_time(obj: JsonObject) -> datetime:
    """Use Pocket-ID's creation time, because a user could backdate the Secret's annotation to win every slot."""
    secrets = status_of(obj).get("secrets")
    return moment(secrets[-1]["created"] if secrets else None) or EPOCH


def _is_due(obj: JsonObject, state: ClientState) -> bool:
    """Count only Ready, up-to-date clients, since others may never use their slot."""
    status = obj["status"]
    meta = obj["metadata"]
    if is_terminating(obj) or status.get("observedGeneration") != meta["generation"] or not conditions.is_ready(obj):
        return False
    try:
        client = KIND.parse(obj)
    except ValueError:  # its own reconcile reports this
        return False
    anchor = anchor_of(client.status.last_rotated_at, meta["creationTimestamp"], state.now)
    verdict = due(state.now, anchor, client.spec.client_secret_rotation, state.settings.zone, Spacing())
    return mode_of(client) is Mode.MANAGED and isinstance(verdict, Rotate)
