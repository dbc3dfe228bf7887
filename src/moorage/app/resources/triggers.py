"""Ask controllers for a reconcile, a pause, a rotation or a forced rollout, through the annotations that they watch."""

import asyncio
from collections.abc import Mapping
from contextlib import aclosing
from datetime import UTC, datetime
from typing import Final

from moorage.app.connection.selection import Named, read
from moorage.app.connection.service_lookup import find_keystone
from moorage.app.resources.status import state_of
from moorage.app.wait.watch import until
from moorage.core.errors import InputError, RefusedError
from moorage.core.health import PROBE_AT
from moorage.core.meta import JsonObject, Key, annotations_of, text_at
from moorage.core.pause import PAUSE, PAUSED, RESTORED
from moorage.core.reconcile_request import RECONCILE_AT
from moorage.core.timestamps import format_timestamp
from moorage.keystone.service.keys.repository import ROTATED_AT, WRITTEN_AT, propagated_at, tokens_expired_at
from moorage.keystone.types.backend import ROLLOVER, STAGE, SWITCH
from moorage.kube.client import Client
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.oidcclient import REFRESH, REGENERATE

_LONG_AGO: Final = "2000-01-01T00:00:00Z"


async def annotate(client: Client, named: Named, obj: JsonObject, changes: Mapping[str, str | None]) -> None:
    """Set annotations on `obj`, and not on a later object of its name. None removes one."""
    await client.patch(*named, {"metadata": {"uid": obj["metadata"]["uid"], "annotations": dict(changes)}})


async def request_reconcile(client: Client, named: Named) -> None:
    """Request a reconcile by setting the probe annotation to the current time.

    Any changed annotation starts a reconcile. This one also repeats probes, logins and metadata requests.
    """
    obj = await read(client, named)
    changes = {PROBE_AT: datetime.now(UTC).isoformat()}
    if named.resource.kind == "PocketIDOIDCClient" and text_at(obj, "spec", "clientID").startswith("https://"):
        changes[REFRESH] = "true"
    if named.resource.kind == "KeystoneProject":  # it has no probes, and would otherwise reuse its shared reads
        changes |= reconcile_request()
    await annotate(client, named, obj, changes)


async def request_fresh_status(client: Client, named: Named) -> None:
    """Start a reconcile that the operator acknowledges in the status."""
    await annotate(client, named, await read(client, named), reconcile_request())


def reconcile_request() -> dict[str, str]:
    return {RECONCILE_AT: datetime.now(UTC).isoformat()}


async def set_paused(client: Client, named: Named, *, paused: bool) -> None:
    await annotate(
        client, named, await read(client, named), {PAUSE: "true"} if paused else {PAUSE: None, RESTORED: None}
    )


async def until_paused(client: Client, named: Named, seconds: float) -> None:
    """Wait for the status to confirm the pause, because a reconcile that has already begun still writes."""
    try:
        async with asyncio.timeout(seconds), aclosing(until(client, *named)) as changes:
            async for obj in changes:
                if obj is None or any(item["reason"] == PAUSED for item in state_of(obj).conditions):
                    return
    except TimeoutError:
        why = "the pause is stored, but the operator has not confirmed it"
        raise RefusedError(str(named), why, "Check that the operator runs, and is of this release") from None


async def rotate_client_secret(client: Client, named: Named) -> str:
    obj = await read(client, named)
    if annotations_of(obj).get(REGENERATE, "").startswith("true"):  # the value records the progress of that rotation
        return "a rotation is already in progress"
    await annotate(client, named, obj, {REGENERATE: "true"})
    return "rotation requested; status.lastRotatedAt shows when it is done"


async def rotate_keys(client: Client, named: Named, keys: str, *, force: bool = False) -> str:
    """Request a rotation of a Keystone's `fernet` or `credential` keys by backdating the last one.

    `force` accepts logging users out.
    """
    await read(client, named)
    spec = (await find_keystone(client, *named.key)).spec
    field, settings = ("fernet", spec.fernet) if keys == "fernet" else ("credentialKeys", spec.credential_keys)
    if settings.suspend:
        raise RefusedError(str(named), "rotation is suspended", f"Remove spec.{field}.suspend first")

    secret = _keys_secret(named, keys)
    obj = await read(client, secret)
    now = datetime.now(UTC)
    if keys == "fernet" and not force and now < (safe := tokens_expired_at(obj, spec)):
        why = "rotating again now would log out users whose tokens predate the last rotation"
        raise RefusedError(str(named), why, f"Wait until {format_timestamp(safe)}, or add --force")

    changes = {ROTATED_AT: _LONG_AGO}
    before = annotations_of(obj)
    if WRITTEN_AT not in before and ROTATED_AT in before:  # the only record of when pods were last given new keys
        changes[WRITTEN_AT] = before[ROTATED_AT]
    await annotate(client, secret, obj, changes)

    due = propagated_at(obj, None)
    wait = f"; it starts at {format_timestamp(due)}, when every pod has the current keys" if now < due else ""
    return f"rotation of the {keys} keys requested{wait}"


def _keys_secret(keystone: Named, keys: str) -> Named:
    return Named(SECRETS, Key(keystone.key.namespace, f"{keystone.key.name}-{keys}-keys"))


async def until_rotated(client: Client, named: Named, keys: str | None) -> None:
    """Wait until the controller has cleared the request of `rotate_keys` or `rotate_client_secret`."""
    subject = _keys_secret(named, keys) if keys else named
    annotation, requested = (ROTATED_AT, _LONG_AGO) if keys else (REGENERATE, "true")

    async with aclosing(until(client, *subject)) as changes:
        async for obj in changes:
            if obj is not None and not annotations_of(obj).get(annotation, "").startswith(requested):
                return


async def roll_over_saml_key(client: Client, named: Named, step: str) -> str:
    """Take one step, `stage`, `switch` or `cancel`, in replacing the service provider's key pair."""
    obj = await read(client, named)
    if text_at(obj, "spec", "type") != "SAML":
        raise InputError(str(named), "is not a SAML backend", "To change its credentials, use `moorage secret update`")
    if step != STAGE and annotations_of(obj).get(ROLLOVER) != STAGE:
        raise RefusedError(str(named), "has no staged key pair", "Start with --step stage")
    await annotate(client, named, obj, {ROLLOVER: step if step in (STAGE, SWITCH) else None})
    return f"{step} requested; register the output of `moorage keystone saml-metadata` again once it has changed"
