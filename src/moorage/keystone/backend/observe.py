"""Reads everything that one pass over a backend needs; writes nothing.

Enters: the world and a key. Leaves: a snapshot. Objects of Kubernetes come from the shared cache, so a steady pass sends few requests to
Keystone (of an LDAP backend one: the domain by its id) and a login only when no token is left. Source: spec/keystone.md 4.1, 4.3.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject, Key, is_terminating
from moorage.core.secret import SecretText
from moorage.keystone.addresses import internal_endpoint
from moorage.keystone.types.backend import DOMAIN_READY, KIND, READY, KeystoneIdentityBackend
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.openstack.identity.client import Identity, IdentityError, Login
from moorage.runtime.context import ReconcileContext

from . import metrics
from .caches import memory_of
from .federation import metadata as documents
from .federation.observe import look
from .federation.status_details import aside_of
from .ldap import rollout_gate
from .observe_conflicts import heirs_of, rivals_of
from .observe_inputs import materials_of
from .observe_mount import data_of, mount_of
from .render import VARIANTS, project
from .render_inputs import Data
from .state import BackendState, KeystoneFacts, Lookup, Unknown, own_ids

USABLE: Final = ("KeystoneAPIReady", "BootstrapReady")
"""Conditions of a Keystone that say whether it can be asked."""


async def observe(ctx: ReconcileContext, key: Key) -> BackendState | None:
    """The snapshot of one backend, None when it is gone."""
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        _forget(ctx, key)
        metrics.forget(key)
        return None
    backend = KIND.parse(obj)
    if backend.metadata.deletion_timestamp:
        _forget(ctx, key)
    materials = materials_of(ctx, backend)
    desired = project(backend, materials)
    state = BackendState(backend, _keystone(ctx, backend), desired, mount_of(ctx, backend, desired))
    state = _with_identity(ctx, state).after(
        aside=aside_of(ctx, state, obj, materials),
        rivals=rivals_of(ctx, backend, obj, state.mount),
        heirs=heirs_of(ctx, obj),
        leaving=_leaving(backend, ctx.now()),
    )
    metrics.document(key, state.aside.document, ctx.now())
    candidate = rollout_gate.candidate_of(ctx, backend, materials)
    if not isinstance(candidate, rollout_gate.Candidate):
        return (await _asked(ctx, state)).after(directory=candidate)
    target = await rollout_gate.start(ctx, candidate)  # the probe runs while Keystone is queried
    state = await _asked(ctx, state)
    verdict = await rollout_gate.evaluate(ctx, candidate, target)
    return state.after(directory=verdict.directory, rejection=verdict.rejection, hold=verdict.hold)


async def second_thoughts(ctx: ReconcileContext, state: BackendState) -> BackendState | None:
    """The snapshot anew when the domain is to stay after all, None while it is still to be deleted.

    The API server is asked, not the cache: Keystone may have taken long to answer, and a deleted domain does not come back.
    """
    was = state.backend
    obj = await ctx.refresh(KIND.resource, was.key)
    if obj is None or obj["metadata"]["uid"] != was.metadata.uid:  # its finalizer was removed by hand
        let_go = was.metadata.model_copy(update={"finalizers": ()})
        return replace(state, backend=was.model_copy(update={"metadata": let_go}))
    now = replace(state, backend=KIND.parse(obj), heirs=heirs_of(ctx, obj))
    return None if now.deletes_domain and now.holds_finalizer and not now.heirs else now


def _leaving(backend: KeystoneIdentityBackend, now: datetime) -> float:
    asked = backend.metadata.deletion_timestamp
    return (now - datetime.fromisoformat(asked.replace("Z", "+00:00"))).total_seconds() if asked else 0.0


def _forget(ctx: ReconcileContext, key: Key) -> None:
    memory = memory_of(ctx)
    memory.probes.forget(key)
    memory.mounted_probes.forget(key)
    memory.looks.forget(key)
    documents.forget(ctx, key)


# --- Kubernetes


def _keystone(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> KeystoneFacts | None:
    name = backend.spec.keystone_ref.name
    obj = ctx.cache.get(KEYSTONE.resource, Key(backend.metadata.namespace, name))
    if obj is None:
        return None
    bootstrap = obj["spec"]["bootstrap"]
    stored = conditions.from_wire((obj.get("status") or {}).get("conditions"))
    usable, why = _usable(stored)
    ready, bootstrapped = (conditions.find(stored, type_) for type_ in (READY, "BootstrapReady"))
    return KeystoneFacts(
        name=name,
        terminating=is_terminating(obj),
        api_ready=usable,
        api_message=why,
        admin_user=bootstrap.get("adminUser", "admin"),
        admin_secret=bootstrap["adminPasswordSecretRef"]["name"],
        sidecar=bool((obj["spec"].get("federation") or {}).get("proxyImage")),
        trouble=ready.message if ready and not ready.is_true else "",
        bootstrapped_at=bootstrapped.last_transition_time if bootstrapped else "",
        skips=_skips(obj, backend),
    )


def _skips(keystone: JsonObject, backend: KeystoneIdentityBackend) -> str:
    ours = backend.metadata.name, backend.metadata.generation
    skipped = (keystone.get("status") or {}).get("skippedBackends") or ()
    return next((item["message"] for item in skipped if (item["name"], item["observedGeneration"]) == ours), "")


def _usable(stored: Sequence[Condition]) -> tuple[bool, str]:
    """Whether the API answers and its administrator can log in: until the bootstrap Job ends every login is refused."""
    api, bootstrap = (conditions.find(stored, name) for name in USABLE)
    if api is None or not api.is_true:
        return False, api.message if api else ""
    if bootstrap is not None and not bootstrap.is_true:
        return False, f"its administrator is not set up yet: {bootstrap.message}"
    return True, ""


# --- Keystone


def _with_identity(ctx: ReconcileContext, state: BackendState) -> BackendState:
    """The client for this pass, or why there is no password for it."""
    keystone = state.keystone
    if keystone is None:
        return state
    namespace = state.backend.metadata.namespace
    password, fault = _password(data_of(ctx, namespace, keystone.admin_secret), keystone.admin_secret)
    if fault:
        return state.after(admin_fault=fault)
    url = internal_endpoint(keystone.name, namespace)
    login = Login(url, keystone.admin_user, SecretText(password), keystone.bootstrapped_at)
    counted = partial(metrics.called, state.backend.key)
    return state.after(identity=Identity(ctx.http.calls, login, memory_of(ctx).tokens, counted))


def _password(data: Data | None, name: str) -> tuple[str, str]:
    """The password, or what is wrong with the Secret."""
    if data is None:
        return "", f"admin Secret {name} does not exist"
    try:
        password = data.get("password", b"").decode().rstrip("\r\n")
    except UnicodeDecodeError:
        return "", f"key password of admin Secret {name} is not UTF-8 text"
    return password, "" if password else f"key password of admin Secret {name} is missing or empty"


async def _asked(ctx: ReconcileContext, state: BackendState) -> BackendState:
    """The snapshot with what Keystone says, when it can be asked and an answer is needed."""
    identity = state.identity
    if identity is None or not _can_be_asked(state):
        return state
    looks = memory_of(ctx).looks
    if state.wanted_objects is not None and not state.terminating and (known := looks.recall(state, ctx.now())):
        return state.after(lookup=known[0], objects=known[1])
    try:
        state = state.after(lookup=await _domains(state, identity))
        if state.wanted_objects is not None:
            state = state.after(objects=await look(state, identity, memory_of(ctx).names, ctx.now()))
            looks.keep(state, ctx.now())
    except IdentityError as error:
        looks.forget(state.backend.key)
        return state.after(lookup=Unknown(str(error)), objects=None)
    return state


def _can_be_asked(state: BackendState) -> bool:
    """Of a backend on its way out only what is to be deleted is of interest, or was until an edit."""
    keystone = state.keystone
    if keystone is None or keystone.terminating or not keystone.api_ready or state.backend.spec.type not in VARIANTS:
        return False
    return not state.terminating or state.deletes_domain or state.reconsidered or state.wanted_objects is not None


async def _domains(state: BackendState, identity: Identity) -> Lookup:
    """By the ids that prove ownership first; the name is asked for only when that does not settle it.

    Of an LDAP backend that no pass has reported on yet nothing is asked: its domain is created at once, and a conflict, which leaves
    Keystone as it was, is looked into (`apply`). A federated one has objects that are looked at anyway; there the name settles it.
    """
    ids = own_ids(state.backend)
    if state.adopts:
        return Lookup(None, await identity.domain_named(state.domain_name))
    if not state.terminating and state.stored(DOMAIN_READY) is None:
        if state.wanted_objects is None:
            return Lookup(None, None)
        named = await identity.domain_named(state.domain_name)
        return Lookup(named if named is not None and named.id in ids else None, named)
    own = None
    for id in ids:
        own = own or await identity.domain(id)
    if state.terminating or (own is not None and own.name == state.domain_name):
        return Lookup(own, own)
    return Lookup(own, await identity.domain_named(state.domain_name))
