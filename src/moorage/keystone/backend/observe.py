"""Read the state of a backend.

Kubernetes objects come from the cache. In the steady state, an LDAP backend needs one Keystone request, two more
after each probe of its directory, and a login when the token expires.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from functools import partial

from moorage.core import conditions
from moorage.core.health import Check, health_of, pending
from moorage.core.meta import JsonObject, Key, is_terminating, status_of, text_at
from moorage.core.secret import SecretText
from moorage.keystone.addresses import internal_endpoint
from moorage.keystone.types.backend import DOMAIN_READY, KIND, READY, KeystoneIdentityBackend
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.keystone.types.service import AdminLogin
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.client import Identity, IdentityError, Login
from moorage.runtime.context import ReconcileContext
from moorage.runtime.rules import Unknown

from . import metrics
from .admin_login import password_of, shared_login
from .adoption.succession import with_claimed_domain, with_lineage
from .caches import caches_of
from .decide_config import is_projected
from .external import observe as external
from .external.users import find_user
from .federation import metadata as documents
from .federation.observe import with_objects
from .federation.observe_provider import probe_served, served_endpoints
from .federation.status_details import details_of
from .holds import identity_gate, provider_gate
from .holds.causes import with_objection
from .holds.fallback import with_fallback
from .holds.mapping_gate import with_working_rules
from .ldap import rollout_gate
from .ldap.lookups import check_lookup
from .observe_conflicts import conflicts_of, successors_of
from .observe_files import data_of, external_keystone, mount_of, read_inputs
from .observe_pods import old_pods_remain
from .reference import EXTERNAL_KEYSTONES, keystone_key, keystone_type
from .render import VARIANTS, project
from .render_inputs import Data, RenderInputs
from .roles.observe_directory import with_directory_roles
from .roles.record import recorded_groups
from .state import BackendState, KeystoneFacts, Lookup, own_ids


async def observe(ctx: ReconcileContext, key: Key, *, monitors: bool = True) -> BackendState | None:
    """Without `monitors`, a provider is probed only to decide a hold."""
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        _forget(ctx, key)
        metrics.forget(key)
        return None

    declared = KIND.parse(obj)
    backend, held = identity_gate.gate(declared)
    if backend.metadata.deletion_timestamp:
        _forget(ctx, key)

    inputs, provider = await _with_provider(ctx, backend, read_inputs(ctx, backend), monitors=monitors)
    desired = project(backend, inputs)
    state = BackendState(declared, backend, _keystone(ctx, backend), desired, mount_of(ctx, backend, desired))
    cloud = external_keystone(ctx, backend)
    state = replace(
        external.with_keystone(ctx, state, cloud) if cloud else _with_identity(ctx, state),
        held=held,
        provider=provider,
        keystone_health=health_of(ctx.cache.get(keystone_type(obj), keystone_key(obj)) or {}),
        other_kind_exists=state.keystone is None
        and not cloud
        and bool(ctx.cache.get(EXTERNAL_KEYSTONES, keystone_key(obj))),
        details=details_of(ctx, state, obj, inputs),
        conflicting=conflicts_of(ctx, backend, obj, state.mount),
        successors=successors_of(ctx, obj),
        deletion_age=_deletion_age(backend, ctx.now()),
    )
    state = with_fallback(ctx, state, inputs)
    state = with_lineage(state, cloud)
    metrics.document(key, state.details.document, ctx.now())

    if cloud is None:
        state = await _with_draining(ctx, await _query(ctx, state, inputs))
        state = await _with_login_check(state)
        if check := await check_lookup(ctx, state):
            state = replace(state, lookup_check=check)
    elif backend.spec.type == "LDAP":
        directory = external.declared_directory(ctx, state, inputs)
        state = await external.with_directory(ctx, await _query(ctx, state, inputs), directory)
    else:
        state = await external.with_web_server(ctx, await _query(ctx, state, inputs), cloud)
    state = await with_directory_roles(ctx, with_working_rules(state))

    if state.identity and state.identity.is_rejected:  # the Keystone's status keeps that across a restart
        ctx.enqueue(keystone_type(obj), keystone_key(obj))
    return state


async def _with_provider(
    ctx: ReconcileContext, backend: KeystoneIdentityBackend, inputs: RenderInputs, *, monitors: bool
) -> tuple[RenderInputs, tuple[Check, ...]]:
    """Probe a federated backend's changes, and its served endpoints. This awaits nothing for an LDAP backend."""
    served = served_endpoints(ctx, backend, inputs)
    inputs = await provider_gate.gated(ctx, backend, inputs, served)
    if not served or not monitors:
        return inputs, ()

    results = await probe_served(ctx, backend, (item for item in served.values() if item.is_monitored))
    if served_endpoints(ctx, backend, inputs) != served:  # the files were replaced during the probes
        return inputs, tuple(pending(role.value) for role in results)
    return inputs, tuple(results.values())


async def _query(ctx: ReconcileContext, state: BackendState, inputs: RenderInputs) -> BackendState:
    """Query Keystone and, for an LDAP backend, the directory."""
    candidate = rollout_gate.candidate_of(ctx, state.served, inputs, state.desired)
    if not isinstance(candidate, rollout_gate.Candidate):
        return replace(await _query_keystone(ctx, state), directory=candidate, served_directory=candidate)

    state = await _query_keystone(ctx, state)
    verdict = await rollout_gate.evaluate(ctx, candidate)
    held = with_objection(state.held, verdict.hold.change() if verdict.hold else None)
    served = verdict.directory if state.mount.current else verdict.mounted
    return replace(state, directory=verdict.directory, served_directory=served, rejection=verdict.rejection, held=held)


async def _with_draining(ctx: ReconcileContext, state: BackendState) -> BackendState:
    """This follows `_query`, because nothing may be awaited between reading the inputs and `candidate_of`."""
    mount = state.mount
    if mount.current and mount.rolled_out and await old_pods_remain(ctx, state.served):
        return replace(state, mount=replace(mount, draining=True))
    return state


async def _with_login_check(state: BackendState) -> BackendState:
    """The probe only suspects that logins fail, so let Keystone decide."""
    probe = state.directory
    if probe is None or not probe.may_fail_logins:
        return state
    if state.identity is None or state.found is None or not is_projected(state):
        return state

    try:
        lookup = await find_user(state.identity, state.found.id, *probe.users, may_list=False)
    except IdentityError as error:
        return replace(state, lookup=Unknown(_with_fix(state, error)))
    return replace(state, login_check=lookup)


async def recheck_deletion(ctx: ReconcileContext, state: BackendState) -> BackendState | None:
    """Return a fresh state if the domain must be kept after all, or None if it is still to be deleted.

    This bypasses the cache, because the spec may have changed during slow Keystone requests and deletion is
    irreversible.
    """
    was = state.served
    obj = await ctx.refresh(KIND.resource, was.key)
    if obj is None or obj["metadata"]["uid"] != was.metadata.uid:  # its finalizer was removed by hand
        let_go = was.metadata.model_copy(update={"finalizers": ()})
        released = was.model_copy(update={"metadata": let_go})
        return replace(state, declared=released, served=released)

    current = KIND.parse(obj)
    now = replace(state, declared=current, served=current, successors=successors_of(ctx, obj))
    return None if now.deletes_domain and now.holds_finalizer and not now.successors else now


def _deletion_age(backend: KeystoneIdentityBackend, now: datetime) -> float:
    requested_at = backend.metadata.deletion_timestamp
    return (now - datetime.fromisoformat(requested_at)).total_seconds() if requested_at else 0.0


def _forget(ctx: ReconcileContext, key: Key) -> None:
    caches = caches_of(ctx)
    caches.objects.forget(key)
    caches.directory_groups.pop(key, None)
    caches.directory_users.pop(key, None)
    caches.secret_controls.pop(key, None)
    documents.forget(ctx, key)


# --- Kubernetes


def _keystone(ctx: ReconcileContext, backend: KeystoneIdentityBackend) -> KeystoneFacts | None:
    name = backend.spec.keystone_ref.name
    obj = ctx.cache.get(KEYSTONE.resource, Key(backend.metadata.namespace, name))
    if obj is None or backend.spec.keystone_ref.is_external:
        return None
    bootstrap = obj["spec"]["bootstrap"]
    stored = conditions.from_wire(status_of(obj).get("conditions"))
    usable, why = usability(obj)
    ready, bootstrapped = (conditions.find(stored, type_) for type_ in (READY, "BootstrapReady"))
    admin_login = status_of(obj).get("adminLogin")
    return KeystoneFacts(
        name=name,
        terminating=is_terminating(obj),
        api_ready=usable,
        api_message=why,
        admin_user=bootstrap.get("adminUser", "admin"),
        admin_secret=bootstrap["adminPasswordSecretRef"]["name"],
        sidecar=bool((obj["spec"].get("federation") or {}).get("proxyImage")),
        not_ready_message=ready.message if ready and not ready.is_true else "",
        bootstrapped_at=bootstrapped.last_transition_time if bootstrapped else "",
        skip_message=_skip_message(obj, backend),
        image_tag=text_at(obj, "spec", "image", "tag"),
        admin_login=AdminLogin.model_validate(admin_login) if admin_login else None,
    )


def _skip_message(keystone: JsonObject, backend: KeystoneIdentityBackend) -> str:
    ours = backend.metadata.name, backend.metadata.generation
    skipped = status_of(keystone).get("skippedBackends") or ()
    return next((item["message"] for item in skipped if (item["name"], item["observedGeneration"]) == ours), "")


def usability(keystone: JsonObject) -> tuple[bool, str]:
    """Check that the API is up and bootstrapped. Every login fails until the bootstrap Job completes."""
    stored = conditions.from_wire(status_of(keystone).get("conditions"))
    api, bootstrap, ready = (conditions.find(stored, name) for name in ("KeystoneAPIReady", "BootstrapReady", READY))

    if api is None or not api.is_true:
        # A reconcile that stops at an earlier step leaves the API's condition as it was, so Ready has the newer cause.
        cause = ready if ready and not ready.is_true else api
        return False, cause.message if cause else ""
    if bootstrap is not None and not bootstrap.is_true:
        return False, f"its administrator is not set up yet: {bootstrap.message}"
    return True, ""


# --- Keystone


def _with_identity(ctx: ReconcileContext, state: BackendState) -> BackendState:
    """Add the Identity client, or the reason why the admin password is unavailable."""
    keystone = state.keystone
    if keystone is None:
        return state
    namespace = state.served.metadata.namespace
    password, fault = _password(data_of(ctx, namespace, keystone.admin_secret), keystone.admin_secret)
    if fault:
        return replace(state, admin_fault=fault)

    tokens = caches_of(ctx).tokens
    url = internal_endpoint(keystone.name, namespace)
    login = Login(url, keystone.admin_user, SecretText(password), keystone.bootstrapped_at)

    if record := keystone.admin_login:
        # A new password would count as a failure until bootstrap has set it.
        secret = ctx.cache.get(SECRETS, Key(namespace, f"{keystone.name}-bootstrap"))
        if secret is None or secret["metadata"]["resourceVersion"] != record.secret_version:
            why = keystone.api_message or "bootstrap has not set the administrator's new password yet"
            return replace(state, keystone=replace(keystone, api_ready=False, api_message=why))
        login = shared_login(tokens, replace(login, password=password_of(secret)), record)

    counted = partial(metrics.called, state.served.key)
    return replace(state, identity=Identity(ctx.workloads, login, tokens, counted))


def _password(data: Data | None, name: str) -> tuple[str, str]:
    """Return the password and an error message, one of which is empty."""
    if data is None:
        return "", f"admin Secret {name} does not exist"
    try:
        password = data.get("password", b"").decode().rstrip("\r\n")
    except UnicodeDecodeError:
        return "", f"key password of admin Secret {name} is not UTF-8 text"
    return password, "" if password else f"key password of admin Secret {name} is missing or empty"


async def _query_keystone(ctx: ReconcileContext, state: BackendState) -> BackendState:
    identity = state.identity
    if identity is None or not _should_query(state):
        return state
    cache = caches_of(ctx).objects
    if state.desired_objects is not None and not state.terminating and (known := cache.get(state, ctx.now())):
        return known
    try:
        state = replace(state, lookup=await _domains(state, identity))
        if state.desired_objects is not None:
            state = await with_objects(state, identity, caches_of(ctx).names, ctx.now())
            cache.keep(state, ctx.now())
    except IdentityError as error:
        cache.forget(state.served.key)
        return replace(state, lookup=Unknown(_with_fix(state, error)), objects=None)
    return state


def _with_fix(state: BackendState, error: IdentityError) -> str:
    if error.status != 401 or state.is_external:
        return str(error)
    return f"{error}; put the administrator's current password in the Keystone's spec.bootstrap.adminPasswordSecretRef"


def _should_query(state: BackendState) -> bool:
    """For a terminating backend, query Keystone only if something is, or recently was, to be deleted."""
    keystone = state.keystone
    if keystone is None or keystone.terminating or not keystone.api_ready or state.served.spec.type not in VARIANTS:
        return False
    return (
        not state.terminating
        or state.deletes_domain
        or state.edited_during_deletion
        or state.desired_objects is not None
        or state.is_external
        or bool(recorded_groups(state.served))
    )


async def _domains(state: BackendState, identity: Identity) -> Lookup:
    """Look up the domain by the IDs that prove ownership, and by name only if necessary.

    A new LDAP backend skips the lookup: it tries to create the domain and handles a conflict. A new federated backend
    looks it up by name.
    """
    if state.is_external:
        return await _external_domains(state, identity)

    ids = own_ids(state.served)
    if state.adopts:
        return Lookup(None, await identity.domain_named(state.domain_name))
    if not state.terminating and state.stored(DOMAIN_READY) is None:
        if state.desired_objects is None:
            return Lookup(None, None)
        named = await identity.domain_named(state.domain_name)
        return with_claimed_domain(state, Lookup(named if named is not None and named.id in ids else None, named))
    return with_claimed_domain(state, await _managed_domains(state, identity))


async def _external_domains(state: BackendState, identity: Identity) -> Lookup:
    """An adopted domain is followed through a rename, unless Keystone finds its file by its name."""
    recorded = state.served.status.domain_id
    if state.adopts:
        follows_id = state.stores_config or state.desired_objects is not None
        found = await identity.domain(recorded) if recorded and follows_id else None
        return Lookup(None, found or await identity.domain_named(state.domain_name))

    lookup = await _managed_domains(state, identity)
    if lookup.own is not None:
        return lookup

    named = await identity.domain_named(state.domain_name) if state.terminating else lookup.named
    claimed = with_claimed_domain(state, Lookup(None, named))
    return claimed if claimed.own else lookup


async def _managed_domains(state: BackendState, identity: Identity) -> Lookup:
    own = None
    for id in own_ids(state.served):
        own = own or await identity.domain(id)
    if state.terminating or (own is not None and own.name == state.domain_name):
        return Lookup(own, own)
    return Lookup(own, await identity.domain_named(state.domain_name))
