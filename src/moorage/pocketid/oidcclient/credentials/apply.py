"""Apply changes to client secrets, the credentials Secret and related annotations. Events never contain secrets."""

import contextlib
from dataclasses import replace
from typing import TypeGuard

from moorage.core.meta import JsonObject, Key
from moorage.core.timestamps import format_timestamp
from moorage.kube.errors import Conflict
from moorage.kube.resources import SECRETS
from moorage.pocketid.lifecycle.client_factory import ServerCache, server_cache
from moorage.pocketid.oidcclient import metrics
from moorage.pocketid.oidcclient.plans import (
    AcceptRequest,
    ChangeSecrets,
    DeleteSecret,
    LockRotation,
    RecordRotation,
    RemoveAnnotation,
    WriteSecret,
)
from moorage.pocketid.oidcclient.state import Absent, ClientState, Found
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import NotFound
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import KIND, REFRESH, REGENERATE
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from . import regeneration
from .fingerprint import SecretFingerprint
from .recheck import confirm_stored, recheck_rotation
from .render import stored
from .secrets import Delete, Discard, Generate, NewSecret, Push, Trigger
from .state import Secrets

SecretPlan = (
    ChangeSecrets | WriteSecret | DeleteSecret | AcceptRequest | LockRotation | RecordRotation | RemoveAnnotation
)


async def perform(ctx: ReconcileContext, state: ClientState, plan: SecretPlan) -> ClientState:
    match plan:
        case ChangeSecrets():
            return await _change_server_secrets(ctx, state, plan)
        case WriteSecret():
            return await _write_credentials(ctx, state, plan.manifest)
        case DeleteSecret():
            return await _delete_credentials(ctx, state, plan.name)
        case AcceptRequest(text):
            await _annotate(ctx, state, REGENERATE, text)
            return replace(state, annotations={**state.annotations, REGENERATE: text})
        case LockRotation():
            return await recheck_rotation(ctx, state)
        case RecordRotation():
            assert state.instance is not None
            body = {"status": {"lastRotatedClientSecret": format_timestamp(plan.at)}}
            await ctx.patch(INSTANCE.resource, state.instance.key, body, subresource="status")
            return replace(state, instance_rotated=plan.at)
        case RemoveAnnotation():
            return await _remove_request(ctx, state, plan)


async def _change_server_secrets(ctx: ReconcileContext, state: ClientState, plan: ChangeSecrets) -> ClientState:
    assert state.remote is not None
    assert state.found is not None
    assert state.secrets is not None

    remote = state.remote
    id = state.found.id
    cache = server_cache(ctx, remote.url)

    if isinstance(plan.step, Delete | Discard):
        await confirm_stored(ctx, state)
    try:
        state = await _perform_step(state, remote, id, plan)
        _cache_push(cache, state, plan)
    except NotFound:
        cache.clients.forget(id)
        return replace(state, lookup=Absent(lost=True), secrets=None)

    assert state.secrets is not None
    assert state.found is not None
    secrets = replace(state.secrets, server_now=cache.clock(remote, state.now))
    client = replace(state.found, secrets=secrets.server_secrets)
    cache.clients.note(client)
    return replace(state, lookup=Found(client, fresh=True, dirty=True), secrets=secrets)


def _cache_push(cache: ServerCache, state: ClientState, plan: ChangeSecrets) -> None:
    """Remember the pushed value's digest. If the value is not stored, nothing else can detect a repeated push."""
    created = state.secrets.created if state.secrets is not None else None
    if isinstance(plan.step, Push) and created is not None:
        cache.pushed[state.client.metadata.uid] = str(SecretFingerprint.of(created.id, created.value))


async def _perform_step(state: ClientState, remote: PocketID, id: str, plan: ChangeSecrets) -> ClientState:
    secrets = state.secrets
    assert secrets is not None

    match plan.step:
        case Generate(trigger):
            created = await remote.create_oidc_client_secret(id)
            return replace(state, secrets=secrets.with_created(NewSecret(created, trigger)))
        case Push(value):
            created = await remote.create_oidc_client_secret(id, value)
            version = state.declared.version if state.declared else ""
            state = replace(
                state, secrets=secrets.with_created(NewSecret(created, Trigger.DECLARED)), pushed_version=version
            )
            return state.with_events(Event("Normal", "SecretPushed", "sent the declared client secret to Pocket-ID"))
        case Discard(secret):
            await _delete_secret(remote, id, secret)
            return replace(state, secrets=secrets.without([secret]))
        case Delete(ids, reason):
            for secret in ids:
                await _delete_secret(remote, id, secret)
                metrics.retired(state.key, reason)
            message = f"deleted {len(ids)} client secrets ({reason})"
            return replace(state, secrets=secrets.without(ids)).with_events(Event("Normal", "SecretRetired", message))


async def _delete_secret(remote: PocketID, id: str, secret: str) -> None:
    # If the whole client is gone, the readback detects it.
    with contextlib.suppress(NotFound):
        await remote.delete_oidc_client_secret(id, secret)


async def _write_credentials(ctx: ReconcileContext, state: ClientState, manifest: JsonObject) -> ClientState:
    """Create or replace the Secret. On a conflict, refresh the cache and restart the reconcile."""
    key = Key(state.key.namespace, manifest["metadata"]["name"])
    write = ctx.create if state.credentials.live is None else ctx.replace
    try:
        result = await ctx.own_write((SECRETS, key), (KIND.resource, state.key), write(SECRETS, manifest))
    except Conflict:
        await ctx.refresh(SECRETS, key)
        raise

    before = state.secrets
    created = before.new_secret if before is not None else None
    credentials = replace(state.credentials, live=result)
    if before is None:
        return replace(state, credentials=credentials)

    found = stored(state.client, result)
    requested = before.regeneration_requested and regeneration.is_open(state.annotations, found.history)
    secrets = replace(before, stored=found.value, stored_value_edited=False, regeneration_requested=requested)
    state = replace(state, credentials=credentials, secrets=secrets, history=found.history)
    return _record_rotation(state, before, created)


def _record_rotation(state: ClientState, before: Secrets, created: NewSecret | None) -> ClientState:
    """Count and report a rotation once the new value is stored."""
    if created is None or created.value == before.stored or created.trigger is Trigger.DECLARED:
        return state
    metrics.rotated(state.key, created.trigger, "success")
    reason = "SecretCreated" if created.trigger is Trigger.INITIAL else "SecretRotated"
    return state.with_events(Event("Normal", reason, f"stored a new client secret ({created.trigger})"))


async def _delete_credentials(ctx: ReconcileContext, state: ClientState, name: str) -> ClientState:
    def is_named(secret: JsonObject | None) -> TypeGuard[JsonObject]:
        return secret is not None and secret["metadata"]["name"] == name

    credentials = state.credentials
    for secret in filter(is_named, (credentials.live, credentials.former)):
        await ctx.delete(SECRETS, secret)

    live, former = (None if is_named(secret) else secret for secret in (credentials.live, credentials.former))
    message = Event("Normal", "SecretDeleted", f"deleted credentials Secret {name}, which is no longer needed")
    return replace(state, credentials=replace(credentials, live=live, former=former)).with_events(message)


async def _annotate(ctx: ReconcileContext, state: ClientState, name: str, text: str | None) -> None:
    """Patch an annotation, unless a user changed it since it was observed."""
    meta = (ctx.cache.get(KIND.resource, state.key) or {"metadata": {}})["metadata"]
    if (meta.get("annotations") or {}).get(name) == state.annotations[name]:
        body = {"metadata": {"resourceVersion": meta["resourceVersion"], "annotations": {name: text}}}
        await ctx.patch(KIND.resource, state.key, body)


async def _remove_request(ctx: ReconcileContext, state: ClientState, plan: RemoveAnnotation) -> ClientState:
    await _annotate(ctx, state, plan.name, None)
    remaining = {name: text for name, text in state.annotations.items() if name != plan.name}
    state = replace(state, annotations=remaining, refreshing=plan.name == REFRESH and not plan.why)
    if state.secrets is not None and plan.name != REFRESH:
        state = replace(state, secrets=replace(state.secrets, regeneration_requested=False))
    if not plan.why:
        return state
    return state.with_events(Event("Warning", "RequestIgnored", f"annotation {plan.name} has no effect: {plan.why}"))
