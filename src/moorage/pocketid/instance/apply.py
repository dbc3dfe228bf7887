"""Everything a pass over a deployed instance writes: one plan at a time, and the answer into the snapshot.

Enters: the world, a snapshot, a plan. Leaves: the snapshot with the answer. It decides nothing: what the server refuses becomes a Refusal that
the next decision sees. Fresh keys are made here and nowhere else.
"""

from __future__ import annotations

import secrets
import string
from dataclasses import replace
from typing import Final

from moorage.core.meta import JsonObject, key_of
from moorage.core.secret import SecretText
from moorage.kube.errors import Forbidden, Invalid, NotFound
from moorage.kube.resources import SECRETS
from moorage.pocketid.types.instance import KEY_FINALIZER
from moorage.runtime import children
from moorage.runtime.children import Refusal
from moorage.runtime.context import ForeignObject, ReconcileContext
from moorage.runtime.spec import Event

from .state import (
    Deployed,
    Ensure,
    HoldKey,
    InstanceState,
    MakeApiKey,
    MakeEncryptionKey,
    Plan,
    Remove,
    RetainClaim,
    Step,
)
from .workload import claims, render
from .workload.children import is_kept_by
from .workload.observe import HTTP_ROUTES, KINDS

_LENGTH: Final = 32
_LETTERS: Final = string.ascii_letters + string.digits
_UNSERVED: Final = {
    "StatefulSet": (
        "DeploymentUnavailable",
        "this API server knows no StatefulSets (one-machine mode has Deployments): create the instance anew with deploymentType Deployment",
    ),
    HTTP_ROUTES.kind: (
        "RouteUnavailable",
        "this API server knows no HTTPRoutes of gateway.networking.k8s.io/v1: install the Gateway API, or set spec.route.enabled to false",
    ),
}
"""What an instance may want and an API server may lack."""


async def apply(ctx: ReconcileContext, state: InstanceState, plan: Plan) -> InstanceState:
    """Perform a plan.

    Raises:
        Conflict: a child was changed meanwhile; the pass is run again.
        MoorageError: a wire broke.
    """
    if isinstance(plan, HoldKey):
        return await _hold(ctx, state, plan)
    here = state.deployed
    assert here is not None
    if isinstance(plan, RetainClaim):
        return replace(state, deployed=await _retained(ctx, here, plan.claim))
    step = _step(plan)
    try:
        return replace(state, deployed=await _performed(ctx, state, here, plan))
    except children.REFUSED_WRITES as error:
        refusal = children.refusal_for(step, error)
        if refusal is None:
            return replace(state, deployed=replace(here, namespace_ends=True))
    except NotFound as error:
        kind = plan.manifest["kind"] if isinstance(plan, Ensure) else ""
        if kind not in _UNSERVED or error.details.get("kind") == "namespaces":
            raise
        refusal = Refusal(step, *_UNSERVED[kind])
    return replace(state, deployed=replace(here, refusal=refusal))


async def _retained(ctx: ReconcileContext, here: Deployed, claim: JsonObject) -> Deployed:
    kind = "PersistentVolumeClaim"
    live = {**here.live, (kind, key_of(claim).name): {**await claims.retain(ctx, claim), "kind": kind}}
    return replace(here, live=live, controlled_claims=tuple(item for item in here.controlled_claims if item != claim))


async def _hold(ctx: ReconcileContext, state: InstanceState, plan: HoldKey) -> InstanceState:
    """The list is guarded by the resourceVersion, so that finalizers of others are neither lost nor brought back."""
    meta, key, keys = plan.secret["metadata"], key_of(plan.secret), state.keys
    others = [item for item in meta.get("finalizers") or () if item != KEY_FINALIZER]
    desired = {
        "resourceVersion": meta["resourceVersion"],
        "finalizers": [*others, KEY_FINALIZER] if plan.held else others,
    }
    answer: JsonObject | None = None
    try:
        answer = await ctx.patch(SECRETS, key, {"metadata": desired})
    except NotFound:
        ctx.cache.forget(SECRETS, key, meta.get("uid", ""))
    except (Forbidden, Invalid):
        if not plan.held:
            raise
        return replace(state, keys=replace(keys, refused=True))
    if keys.own is not None and key_of(keys.own) == key:
        return replace(state, keys=replace(keys, own=answer))
    return replace(state, keys=replace(keys, spare=tuple(item for item in keys.spare if key_of(item) != key)))


def _step(plan: Ensure | Remove | MakeEncryptionKey | MakeApiKey) -> Step:
    match plan:
        case MakeEncryptionKey():
            return "EncryptionKey"
        case MakeApiKey():
            return "APIKey"
        case Ensure(step, _) | Remove(step, _):
            return step


async def _performed(
    ctx: ReconcileContext,
    state: InstanceState,
    here: Deployed,
    plan: Ensure | Remove | MakeEncryptionKey | MakeApiKey,
) -> Deployed:
    match plan:
        case MakeEncryptionKey(key):
            return await _make_encryption_key(ctx, state, here, key)
        case MakeApiKey(live):
            return await _make_api_key(ctx, state, here, live)
        case Ensure(step, manifest):
            return await _ensured(ctx, state, here, step, manifest)
        case Remove(step, live):
            return await _removed(ctx, here, step, live)


def _fresh() -> SecretText:
    """32 random letters and digits: 190 bits."""
    return SecretText("".join(secrets.choice(_LETTERS) for _ in range(_LENGTH)))


async def _make_encryption_key(
    ctx: ReconcileContext, state: InstanceState, here: Deployed, key: SecretText | None
) -> Deployed:
    """Create; one that a pass before made, whose answer was lost, is taken as it is. It has no owner yet: `Ensure` sees to that."""
    manifest = render.encryption_key(state.instance, key or _fresh())
    manifest["metadata"].pop("ownerReferences", None)
    name = manifest["metadata"]["name"]
    answer, created = await children.create_or_read(ctx, SECRETS, manifest)
    if not created:
        return _held(here, answer)
    how = "holds the encryption key that was made" if key is None else "holds the encryption key that was given"
    note = Event("Normal", "EncryptionKeyHeld", f'Secret "{name}" {how}: keep a backup of it')
    return replace(_held(here, answer), notes=(*here.notes, note))


def _held(here: Deployed, secret: JsonObject) -> Deployed:
    """With a Secret in the snapshot whose step is not over."""
    name = secret["metadata"]["name"]
    return replace(here, live={**here.live, ("Secret", name): {**secret, "kind": "Secret"}})


async def _make_api_key(
    ctx: ReconcileContext, state: InstanceState, here: Deployed, live: JsonObject | None
) -> Deployed:
    manifest = render.api_key(state.instance, _fresh())
    name = manifest["metadata"]["name"]
    if live is not None:
        body = {**live, "apiVersion": "v1", "kind": "Secret", "data": manifest["data"]}
        answer = await ctx.replace(SECRETS, body)
        note = Event("Warning", "APIKeyReplaced", f'Secret "{name}" held no usable API key; it holds a new one')
        return replace(_held(here, answer), notes=(*here.notes, note))
    secret, _ = await children.create_or_read(ctx, SECRETS, manifest)
    return _held(here, secret)


async def _ensured(
    ctx: ReconcileContext, state: InstanceState, here: Deployed, step: Step, manifest: JsonObject
) -> Deployed:
    """Applied. What no owner controls is looked for at the server before it is made: nobody's object is taken for ours."""
    kind, name, rt = manifest["kind"], manifest["metadata"]["name"], KINDS[manifest["kind"]]
    if here.child(kind, name) is None and not _is_owned(manifest):
        found = await ctx.refresh(rt, key_of(manifest))
        if found is not None and not is_kept_by(found, state.instance):
            raise ForeignObject(rt, key_of(manifest), None)
    return here.after(step, kind, name, await children.ensure(ctx, children.Ensure(rt, manifest)))


def _is_owned(manifest: JsonObject) -> bool:
    return any(item["controller"] for item in manifest["metadata"].get("ownerReferences") or ())


async def _removed(ctx: ReconcileContext, here: Deployed, step: Step, live: JsonObject) -> Deployed:
    kind, key = live["kind"], key_of(live)
    after = here.after(step, kind, key.name, await children.remove(ctx, children.Remove(KINDS[kind], live)))
    return replace(after, done=here.done)
