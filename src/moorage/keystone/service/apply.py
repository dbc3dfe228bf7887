"""Apply a Keystone's plan and record the results in the state. All keys are generated here."""

from __future__ import annotations

import asyncio
import base64
import secrets
import time
from dataclasses import dataclass, field, replace
from typing import Final

from moorage.core.meta import JsonObject, controlled_by, key_of
from moorage.core.timestamps import format_timestamp
from moorage.keystone.key_pair import make_pair
from moorage.openstack.kinds import SECRET
from moorage.runtime import children
from moorage.runtime.children import Create, Ensure, Remove
from moorage.runtime.context import ForeignObject, ReconcileContext
from moorage.runtime.projection import ensure_bundle, prune
from moorage.runtime.spec import Event

from . import manifests, metrics, observe
from .federation import secrets as federation_secrets
from .keys import repository
from .plan import (
    Action,
    CommitKeys,
    MakeKeys,
    MakePair,
    MakePassphrase,
    Plan,
    Probe,
    Project,
    Prune,
    StageKeys,
    SwitchPair,
    Tell,
)
from .render import PASSPHRASE, wanted
from .state import Health, KeystoneState

_KEY_BYTES: Final = 32


@dataclass
class _Answers:
    written: dict[tuple[str, str], JsonObject | None] = field(default_factory=dict)
    health: Health | None = None
    notes: list[Event] = field(default_factory=list)

    def note(self, obj: JsonObject) -> None:
        self.written[obj["kind"], obj["metadata"]["name"]] = obj


async def apply(memory: observe.Memory, ctx: ReconcileContext, state: KeystoneState, plan: Plan) -> KeystoneState:
    """Apply a plan. A refused write is recorded in the state, while conflicts and transport errors are raised."""
    started, answers = time.monotonic(), _Answers()
    try:
        for action in plan.actions:
            await _perform(ctx, state, action, answers)
    except children.REFUSED_WRITES as error:
        refusal = children.refusal_for(plan.step, error)
        if refusal is None:
            return replace(state, namespace_ends=True)
        metrics.ERRORS.labels(plan.step, refusal.reason).inc()
        return replace(state, refusal=refusal)
    finally:
        metrics.DURATION.labels(plan.step).observe(time.monotonic() - started)
    if answers.health is not None:
        memory.health[state.keystone.metadata.uid] = answers.health
    done = _informed(state.after(plan.step, answers.written))
    return replace(done, health=answers.health or done.health, notes=(*done.notes, *answers.notes))


def _informed(state: KeystoneState) -> KeystoneState:
    """Render again with newly written Secrets, so that their dependents follow in the same reconcile."""
    inputs = federation_secrets.renewed(state)
    return state if inputs is state.inputs else replace(state, inputs=inputs, wanted=wanted(inputs))


async def _perform(ctx: ReconcileContext, state: KeystoneState, action: Action, answers: _Answers) -> None:
    match action:
        case Ensure():
            answers.note(await children.ensure(ctx, action))
        case Project(_, manifest):
            await ensure_bundle(ctx, manifest)
        case Create():
            answers.note(await _create(ctx, action))
        case Remove():
            await _remove(ctx, action, answers)
        case Prune(resource, base, current, keep, ends):
            owner = state.keystone.ref
            await prune(ctx, resource, base, current or None, owner=owner, keep=keep, confidential=ends)
        case MakeKeys(name):
            await _make_keys(ctx, state, name, answers)
        case StageKeys():
            await _stage(ctx, state, action, answers)
        case CommitKeys():
            await _commit(ctx, state, action, answers)
        case MakePassphrase(name):
            data = {PASSPHRASE: base64.urlsafe_b64encode(secrets.token_bytes(32)).decode()}
            await _make_once(ctx, state.keystone.instance.secret(name.removeprefix(f"{state.name}-"), data), answers)
        case MakePair(name):
            pair = await asyncio.to_thread(make_pair, f"{state.name}-saml-sp", state.now)
            await _make_once(
                ctx, manifests.key_pair(state.keystone, name.removeprefix(f"{state.name}-"), pair), answers
            )
        case SwitchPair():
            await _switch(ctx, action, answers)
        case Tell(reason, message):
            answers.notes.append(Event("Warning", reason, message))
        case Probe():
            answers.health = await observe.probe(ctx, action)


async def _create(ctx: ReconcileContext, action: Create) -> JsonObject:
    """Create a child, or accept an existing one if this Keystone controls it."""
    live, _ = await children.create_or_read(ctx, action.resource, action.manifest)
    uid = action.manifest["metadata"]["ownerReferences"][0]["uid"]
    if not controlled_by(live, uid):
        raise ForeignObject(action.resource, key_of(live), None)
    return live


async def _remove(ctx: ReconcileContext, action: Remove, answers: _Answers) -> None:
    answers.written[action.resource.kind, key_of(action.live).name] = await children.remove(ctx, action)


def _fresh() -> str:
    return base64.urlsafe_b64encode(secrets.token_bytes(_KEY_BYTES)).decode()


async def _make_keys(ctx: ReconcileContext, state: KeystoneState, name: str, answers: _Answers) -> None:
    data = repository.initial(_fresh(), _fresh())
    await _make_once(ctx, state.keystone.instance.secret(name.removeprefix(f"{state.name}-"), data), answers)


async def _make_once(ctx: ReconcileContext, manifest: JsonObject, answers: _Answers) -> None:
    """Create a Secret with generated content. An existing Secret is never overwritten."""
    live, _ = await children.create_or_read(ctx, SECRET, manifest)
    answers.note(live)


async def _switch(ctx: ReconcileContext, action: SwitchPair, answers: _Answers) -> None:
    """Activate the staged pair. After a crash both Secrets contain it, and the next reconcile removes the staged one."""
    present, staged = action.present, action.staged
    if present["data"] != staged["data"]:
        body = {**present, "apiVersion": "v1", "kind": "Secret", "data": staged["data"]}
        answers.note({**await ctx.replace(SECRET, body), "kind": SECRET.kind})
        text = f'Secret "{present["metadata"]["name"]}" holds the staged key pair now; the SP metadata names it alone'
        answers.notes.append(Event("Normal", "SAMLKeyPairSwitched", text))
    await _remove(ctx, Remove(SECRET, staged), answers)


async def _stage(ctx: ReconcileContext, state: KeystoneState, action: StageKeys, answers: _Answers) -> None:
    rotated = repository.rotate(repository.keys_of(action.repository), _fresh(), action.most)
    suffix = f"{action.name.removeprefix(f'{state.name}-')}-rotation"
    manifest = state.keystone.instance.secret(suffix, rotated)
    manifest["metadata"]["annotations"] = {repository.ROTATES: repository.version_of(action.repository)}
    answers.note(await _create(ctx, Create(SECRET, manifest)))


async def _commit(ctx: ReconcileContext, state: KeystoneState, action: CommitKeys, answers: _Answers) -> None:
    """Replace the repository as a whole, guarded by its resourceVersion, then remove the staging Secret."""
    live = action.repository
    data = {index: base64.b64encode(action.keys[index].encode()).decode() for index in sorted(action.keys, key=int)}
    annotations = {
        **(live["metadata"].get("annotations") or {}),
        repository.ROTATED_AT: format_timestamp(state.now),
    }
    body = {**live, "apiVersion": "v1", "kind": "Secret", "data": data}
    body["metadata"] = {**live["metadata"], "annotations": annotations}
    answers.note({**await ctx.replace(SECRET, body), "kind": SECRET.kind})
    await _remove(ctx, Remove(SECRET, action.staging), answers)
    name = live["metadata"]["name"]
    word = "FernetKeysRotated" if name.endswith("-fernet-keys") else "CredentialKeysRotated"
    answers.notes.append(
        Event("Normal", word, f'Secret "{name}": {len(data)} keys, primary {repository.primary(action.keys)}')
    )
