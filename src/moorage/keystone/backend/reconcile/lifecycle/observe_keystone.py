"""Read the state that all backends have: their Keystone, their files and their domain."""

from dataclasses import replace
from datetime import datetime
from functools import partial
from typing import NamedTuple

from moorage.core import conditions
from moorage.core.edits import HeldChange
from moorage.core.health import health_of
from moorage.core.meta import JsonObject, Key, is_terminating, status_of, text_at
from moorage.keystone.backend.reconcile import metrics
from moorage.keystone.backend.reconcile.adoption.succession import with_claimed_domain
from moorage.keystone.backend.reconcile.roles.project_entries import projects_of
from moorage.keystone.backend.reconcile.state import BackendState, KeystoneFacts, Lookup, own_ids
from moorage.keystone.backend.rollout.ldap_removals import Removal
from moorage.keystone.backend_settings.render import VARIANTS, project
from moorage.keystone.backend_settings.render_inputs import RenderInputs
from moorage.keystone.connection import deployed
from moorage.keystone.connection.external import api_fault, identity_of
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import EXTERNAL_KEYSTONES, NO_CREDENTIAL, keystone_key, keystone_type
from moorage.keystone.delivery.assembly import released_files
from moorage.keystone.delivery.inputs.observe_files import external_keystone, mount_of
from moorage.keystone.delivery.inputs.observe_pods import old_pods_remain
from moorage.keystone.delivery.records.mount import Delivery
from moorage.keystone.types.backend import DOMAIN_READY, READY, KeystoneIdentityBackend
from moorage.keystone.types.external import DOMAINS_SUFFIX, FEDERATION_SUFFIX, ExternalKeystone
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.runtime.context import ReconcileContext

from .observe_conflicts import conflicts_of, successors_of


class Subject(NamedTuple):
    """A stored backend. `in_effect` has the previous settings if the gate finds that its edit is `held`."""

    obj: JsonObject
    declared: KeystoneIdentityBackend
    in_effect: KeystoneIdentityBackend
    held: HeldChange | None
    removal: Removal | None


def read_state[State: BackendState](
    ctx: ReconcileContext, source: type[State], subject: Subject, inputs: RenderInputs
) -> State:
    """Build the part of the observed state that all backend types share, using only the cache."""
    obj, declared, backend, held, _ = subject
    cloud = external_keystone(ctx, backend)
    keystone = _keystone(ctx, backend)
    desired = project(backend, inputs)
    mount = mount_of(ctx, backend, desired)
    is_missing = keystone is None and cloud is None
    stored_keystone = ctx.cache.get(keystone_type(obj), keystone_key(obj))

    state = source(
        declared,
        backend,
        keystone,
        desired,
        mount,
        _delivery(backend, cloud),
        ctx.now(),
        held=held,
        keystone_health=health_of(stored_keystone or {}),
        other_kind_exists=is_missing and bool(ctx.cache.get(EXTERNAL_KEYSTONES, keystone_key(obj))),
        conflicting=conflicts_of(ctx, backend, obj, mount),
        successors=successors_of(ctx, obj),
        deletion_age=_deletion_age(backend, ctx.now()),
        projects=projects_of(ctx.cache, obj, backend, ctx.now()),
    )
    return _with_external_keystone(ctx, state, cloud) if cloud else _with_identity(ctx, state, stored_keystone)


def _delivery(backend: KeystoneIdentityBackend, cloud: ExternalKeystone | None) -> Delivery:
    if not backend.spec.keystone_ref.is_external:
        return Delivery.MOUNTED

    is_stored = backend.spec.type == "LDAP" and cloud is not None and cloud.spec.domain_config == "API"
    return Delivery.STORED if is_stored else Delivery.PUBLISHED


async def with_draining[State: BackendState](ctx: ReconcileContext, state: State) -> State:
    mount = state.mount
    if mount.current and mount.rolled_out and await old_pods_remain(ctx, state.in_effect):
        return replace(state, mount=replace(mount, draining=True))
    return state


def _deletion_age(backend: KeystoneIdentityBackend, now: datetime) -> float:
    requested_at = backend.metadata.deletion_timestamp
    return (now - datetime.fromisoformat(requested_at)).total_seconds() if requested_at else 0.0


def _keystone(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> KeystoneFacts | None:
    name = backend.spec.keystone_ref.name
    obj = ctx.cache.get(KEYSTONE.resource, Key(backend.metadata.namespace, name))
    if obj is None or backend.spec.keystone_ref.is_external:
        return None
    usable, why = deployed.usability(obj)
    ready = conditions.find(conditions.from_wire(status_of(obj).get("conditions")), READY)
    return KeystoneFacts(
        name=name,
        terminating=is_terminating(obj),
        api_ready=usable,
        api_message=why,
        sidecar=bool((obj["spec"].get("federation") or {}).get("proxyImage")),
        not_ready_message=ready.message if ready and not ready.is_true else "",
        skip_message=_skip_message(obj, backend),
        image_tag=text_at(obj, "spec", "image", "tag"),
    )


def _skip_message(keystone: JsonObject, backend: KeystoneIdentityBackend) -> str:
    ours = backend.metadata.name, backend.metadata.generation
    skipped = status_of(keystone).get("skippedBackends") or ()
    return next((item["message"] for item in skipped if (item["name"], item["observedGeneration"]) == ours), "")


def _with_identity[State: BackendState](ctx: ReconcileContext, state: State, keystone: JsonObject | None) -> State:
    """Add the Identity client, or the reason why there is none."""
    if keystone is None or state.keystone is None:
        return state

    identity = deployed.identity_of(ctx, keystone, partial(metrics.called, state.in_effect.key))
    if not isinstance(identity, Fault):
        return replace(state, identity=identity)
    if identity.reason == NO_CREDENTIAL:
        return replace(state, admin_fault=identity.message)
    return replace(state, keystone=replace(state.keystone, api_ready=False, api_message=identity.message))


def _with_external_keystone[State: BackendState](
    ctx: ReconcileContext, state: State, keystone: ExternalKeystone
) -> State:
    """Add the Keystone's state and its client. A terminating one still serves, because it waits for its backends."""
    identity = identity_of(ctx, keystone, partial(metrics.called, state.in_effect.key))
    why = identity.message if isinstance(identity, Fault) else api_fault(keystone)
    ours = state.name, state.in_effect.metadata.generation
    skipped = (item for item in keystone.status.skipped_backends if (item.name, item.observed_generation) == ours)
    facts = KeystoneFacts(
        name=keystone.metadata.name,
        terminating=False,
        is_command=ctx.is_command,
        deployed_by=keystone.spec.deployed_by,
        api_ready=not why,
        api_message=why,
        skip_message=next((item.message for item in skipped), ""),
    )
    return replace(
        state,
        keystone=facts,
        identity=None if isinstance(identity, Fault) else identity,
        awaits_file_release=state.terminating and _awaits_file_release(ctx, state, keystone),
    )


def _awaits_file_release(ctx: ReconcileContext, state: BackendState, keystone: ExternalKeystone) -> bool:
    if state.stores_config:
        return False
    name = keystone.metadata.name + (DOMAINS_SUFFIX if state.in_effect.spec.ldap else FEDERATION_SUFFIX)
    return bool(
        released_files.pending(ctx.cache.get(SECRETS, Key(keystone.metadata.namespace, name)), [state.in_effect])
    )


def with_fix(state: BackendState, error: IdentityError) -> str:
    if error.status != 401 or state.is_external:
        return str(error)
    return f"{error}; put the administrator's current password in the Keystone's spec.bootstrap.adminPasswordSecretRef"


def can_query(state: BackendState) -> bool:
    keystone = state.keystone
    is_usable = keystone is not None and keystone.api_ready and not keystone.terminating
    return is_usable and state.in_effect.spec.type in VARIANTS


def is_new_domain(state: BackendState) -> bool:
    """Whether a deployed Keystone is yet to get the domain, as far as the status shows."""
    return not (state.is_external or state.adopts or state.terminating or state.stored(DOMAIN_READY))


async def find_domain(state: BackendState, identity: Identity, *, follows_rename: bool) -> Lookup:
    """Look up the domain by the IDs that prove ownership, and by name only if necessary."""
    if state.adopts:
        recorded = state.in_effect.status.domain_id
        found = await identity.domain(recorded) if recorded and follows_rename else None
        return Lookup(None, found or await identity.domain_named(state.domain_name))

    lookup = await _managed_domains(state, identity)
    if not state.is_external:
        return with_claimed_domain(state, lookup)
    if lookup.own is not None:
        return lookup

    named = await identity.domain_named(state.domain_name) if state.terminating else lookup.named
    claimed = with_claimed_domain(state, Lookup(None, named))
    return claimed if claimed.own else lookup


async def _managed_domains(state: BackendState, identity: Identity) -> Lookup:
    own = None
    for id in own_ids(state.in_effect):
        own = own or await identity.domain(id)
    if state.terminating or (own is not None and own.name == state.domain_name):
        return Lookup(own, own)
    return Lookup(own, await identity.domain_named(state.domain_name))
