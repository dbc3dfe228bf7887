"""Apply the planned changes to an instance's Kubernetes objects, and generate its keys."""

import secrets
import string
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, controller_of, key_of, with_finalizer
from moorage.core.secret import SecretText
from moorage.kube.errors import Forbidden, Invalid, NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.instance.workload.children import HTTP_ROUTES
from moorage.pocketid.types.instance import KEY_FINALIZER, KIND
from moorage.runtime import children
from moorage.runtime.children import Ensure, Refusal, Remove
from moorage.runtime.context import ReconcileContext
from moorage.runtime.ownership import ForeignObject
from moorage.runtime.spec import Event

from .state import (
    CreateEncryptionKey,
    GenerateApiKey,
    InstanceState,
    Plan,
    RetainClaim,
    SetKeyFinalizer,
    Step,
    WorkloadState,
    WriteChild,
)
from .workload import claims, render
from .workload.children import is_retained_by
from .workload.takeover import is_takeover

_LENGTH: Final = 32
_LETTERS: Final = string.ascii_letters + string.digits
_UNSERVED: Final = {
    "StatefulSet": (
        "DeploymentUnavailable",
        "this API server does not support StatefulSets (one-machine mode has Deployments): recreate the"
        " instance with deploymentType Deployment",
    ),
    HTTP_ROUTES.kind: (
        "RouteUnavailable",
        "this API server does not support gateway.networking.k8s.io/v1 HTTPRoutes: install the Gateway API,"
        " or set spec.route.enabled to false",
    ),
}
"""Reason and message for kinds that the API server may not serve."""


async def apply(ctx: ReconcileContext, state: InstanceState, plan: Plan) -> InstanceState:
    """Apply one plan. A refused write is recorded in the state; conflicts and transport errors propagate."""
    if isinstance(plan, SetKeyFinalizer):
        return await _set_key_finalizer(ctx, state, plan)

    deployed = state.deployed
    assert deployed is not None
    if isinstance(plan, RetainClaim):
        return replace(state, deployed=await _retain(ctx, deployed, plan.claim))

    step = _step(plan)
    try:
        return replace(state, deployed=await _perform(ctx, state, deployed, plan))
    except children.REFUSED_WRITES as error:
        refusal = children.refusal_for(step, error)
        if refusal is None:
            return replace(state, deployed=replace(deployed, namespace_terminating=True))
    except NotFound as error:
        kind = plan.action.resource.kind if isinstance(plan, WriteChild) and isinstance(plan.action, Ensure) else ""
        if kind not in _UNSERVED or error.details.get("kind") == "namespaces":
            raise
        refusal = Refusal(step, *_UNSERVED[kind])

    return replace(state, deployed=replace(deployed, refusal=refusal))


async def _retain(ctx: ReconcileContext, deployed: WorkloadState, claim: JsonObject) -> WorkloadState:
    kind = "PersistentVolumeClaim"
    live = {**deployed.live, (kind, key_of(claim).name): {**await claims.retain(ctx, claim), "kind": kind}}
    return replace(
        deployed, live=live, controlled_claims=tuple(item for item in deployed.controlled_claims if item != claim)
    )


async def _set_key_finalizer(ctx: ReconcileContext, state: InstanceState, plan: SetKeyFinalizer) -> InstanceState:
    meta = plan.secret["metadata"]
    key = key_of(plan.secret)
    keys = state.keys
    desired = with_finalizer(meta.get("finalizers") or (), KEY_FINALIZER, present=plan.held)
    result: JsonObject | None = None
    try:
        write = ctx.patch_finalizers(SECRETS, key, desired, meta["resourceVersion"])
        result = await ctx.own_write((SECRETS, key), (KIND.resource, state.instance.key), write)
    except NotFound:
        ctx.cache.forget(SECRETS, key, meta.get("uid", ""))
        ctx.enqueue(KIND.resource, state.instance.key)  # to report the missing key
    except Forbidden, Invalid:
        if not plan.held:
            raise
        return replace(state, keys=replace(keys, refused=True))
    if keys.own is not None and key_of(keys.own) == key:
        return replace(state, keys=replace(keys, own=result))
    return replace(state, keys=replace(keys, unused=tuple(item for item in keys.unused if key_of(item) != key)))


def _step(plan: WriteChild | CreateEncryptionKey | GenerateApiKey) -> Step:
    match plan:
        case CreateEncryptionKey():
            return "EncryptionKey"
        case GenerateApiKey():
            return "APIKey"
        case WriteChild(step, _):
            return step


async def _perform(
    ctx: ReconcileContext,
    state: InstanceState,
    deployed: WorkloadState,
    plan: WriteChild | CreateEncryptionKey | GenerateApiKey,
) -> WorkloadState:
    match plan:
        case CreateEncryptionKey(key):
            return await _create_encryption_key(ctx, state, deployed, key)
        case GenerateApiKey(live):
            return await _create_api_key(ctx, state, deployed, live)
        case WriteChild(step, action):
            if isinstance(action, Remove):
                return await _remove(ctx, deployed, step, action)
            return await _ensure(ctx, state, deployed, step, action)


def _generate_key() -> SecretText:
    """Generate a key of 32 random letters and digits, which is 190 bits."""
    return SecretText("".join(secrets.choice(_LETTERS) for _ in range(_LENGTH)))


async def _create_encryption_key(
    ctx: ReconcileContext, state: InstanceState, deployed: WorkloadState, key: SecretText | None
) -> WorkloadState:
    """Create the Secret, or keep an existing one. A later `Ensure` sets its owner."""
    manifest = render.encryption_key(state.instance, key or _generate_key())
    manifest["metadata"].pop("ownerReferences", None)
    name = manifest["metadata"]["name"]
    result, created = await children.create_or_read(ctx, SECRETS, manifest)
    if not created:
        return _with_secret(deployed, result)
    how = "holds the generated encryption key" if key is None else "holds the supplied encryption key"
    note = Event("Normal", "EncryptionKeyHeld", f'Secret "{name}" {how}: keep a backup of it')
    return replace(_with_secret(deployed, result), events=(*deployed.events, note))


def _with_secret(deployed: WorkloadState, secret: JsonObject) -> WorkloadState:
    """Record a Secret without marking its step as done."""
    name = secret["metadata"]["name"]
    return replace(deployed, live={**deployed.live, ("Secret", name): {**secret, "kind": "Secret"}})


async def _create_api_key(
    ctx: ReconcileContext, state: InstanceState, deployed: WorkloadState, live: JsonObject | None
) -> WorkloadState:
    manifest = render.api_key(state.instance, _generate_key())
    name = manifest["metadata"]["name"]
    if live is not None:
        body = {**live, "apiVersion": "v1", "kind": "Secret", "data": manifest["data"]}
        result = await ctx.replace(SECRETS, body)
        note = Event("Warning", "APIKeyReplaced", f'Secret "{name}" had no usable API key; generated a new one')
        return replace(_with_secret(deployed, result), events=(*deployed.events, note))
    secret, _ = await children.create_or_read(ctx, SECRETS, manifest)
    return _with_secret(deployed, secret)


async def _ensure(
    ctx: ReconcileContext, state: InstanceState, deployed: WorkloadState, step: Step, action: Ensure
) -> WorkloadState:
    """Apply a child. A retained child has no controller, so first check that no foreign object has its name."""
    rt = action.resource
    manifest = action.manifest
    kind = rt.kind
    name = manifest["metadata"]["name"]
    if deployed.child(kind, name) is None and not _is_owned(manifest):
        found = await ctx.refresh(rt, key_of(manifest))
        if found is not None and not is_retained_by(found, state.instance):
            raise ForeignObject(rt, key_of(manifest), controller_of(found))
    live = deployed.child(kind, name)
    if step == "Workload" and live is not None and state.owns(live) and is_takeover(state, deployed):
        await children.perform(ctx, children.TakeOver(rt, live))
    return deployed.after(step, kind, name, await children.ensure(ctx, action))


def _is_owned(manifest: JsonObject) -> bool:
    return any(item["controller"] for item in manifest["metadata"].get("ownerReferences") or ())


async def _remove(ctx: ReconcileContext, deployed: WorkloadState, step: Step, action: Remove) -> WorkloadState:
    kind = action.resource.kind
    key = key_of(action.live)
    after = deployed.after(step, kind, key.name, await children.remove(ctx, action))
    return replace(after, done=deployed.done)
