"""Read what a backend needs to know about its ExternalKeystone."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from moorage.core.digest import json_digest
from moorage.core.meta import Key, text_at
from moorage.keystone.backend import metrics
from moorage.keystone.backend.adoption import merge, released_files
from moorage.keystone.backend.adoption.decide import adoption_after
from moorage.keystone.backend.caches import caches_of
from moorage.keystone.backend.ldap import rollout_gate
from moorage.keystone.backend.ldap.api_config import api_config, without_password
from moorage.keystone.backend.ldap.probe import PROBE_AT
from moorage.keystone.backend.ldap.variant import validated_section
from moorage.keystone.backend.render import Projected
from moorage.keystone.backend.render_inputs import Document, Fault, RenderInputs
from moorage.keystone.backend.state import BackendState, KeystoneFacts, Lookup
from moorage.keystone.types.backend import DOMAIN_READY
from moorage.keystone.types.external import API_READY, DOMAINS_SUFFIX, FEDERATION_SUFFIX, ExternalKeystone
from moorage.kube.resources import SECRETS
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.runtime.context import ReconcileContext
from moorage.runtime.rules import Unknown

from . import record, web_server
from .connection import identity_of, tls_of
from .state import DesiredConfig, DirectoryState
from .trial import trial_domain_name
from .users import find_user


def with_keystone(ctx: ReconcileContext, state: BackendState, keystone: ExternalKeystone) -> BackendState:
    """Add the Keystone's state and its client. A terminating one still serves, because it waits for its backends."""
    identity = identity_of(ctx, keystone, partial(metrics.called, state.served.key))
    why = identity.message if isinstance(identity, Fault) else _api_fault(keystone)
    ours = state.name, state.served.metadata.generation
    skipped = (item for item in keystone.status.skipped_backends if (item.name, item.observed_generation) == ours)
    facts = KeystoneFacts(
        name=keystone.metadata.name,
        terminating=False,
        api_ready=not why,
        api_message=why,
        admin_user="",
        admin_secret="",
        skip_message=next((item.message for item in skipped), ""),
        domain_config=keystone.spec.domain_config,
    )
    return replace(
        state,
        keystone=facts,
        identity=None if isinstance(identity, Fault) else identity,
        awaits_file_release=state.terminating and _awaits_file_release(ctx, state, keystone),
    )


def _awaits_file_release(ctx: ReconcileContext, state: BackendState, keystone: ExternalKeystone) -> bool:
    if state.served.spec.ldap and keystone.spec.domain_config == "API":
        return False
    name = keystone.metadata.name + (DOMAINS_SUFFIX if state.served.spec.ldap else FEDERATION_SUFFIX)
    return bool(released_files.pending(ctx.cache.get(SECRETS, Key(keystone.metadata.namespace, name)), [state.served]))


def _api_fault(keystone: ExternalKeystone) -> str:
    """Leave the first login to the ExternalKeystone controller, which records a rejection."""
    api = next((item for item in keystone.status.conditions if item.type == API_READY), None)
    if api is None:
        return "its credential has not been checked yet"
    return "" if api.status == "True" else api.message


async def with_web_server(ctx: ReconcileContext, state: BackendState, keystone: ExternalKeystone) -> BackendState:
    """Add why the cloud cannot serve a federated backend's logins yet."""
    document = state.details.document
    desired = state.desired_objects
    if state.terminating or desired is None or not isinstance(document, Document):
        return state
    tls = tls_of(ctx, keystone)
    if isinstance(tls, Fault):
        return replace(state, web_server_fault=tls.message)
    return replace(state, web_server_fault=await web_server.fault(ctx.http.guarded, keystone, tls, desired, document))


def declared_directory(ctx: ReconcileContext, state: BackendState, inputs: RenderInputs) -> DirectoryState:
    """Read an LDAP backend's declared settings. Do not await before this: the revisions must describe `inputs`."""
    backend = state.served
    desired = None
    via_api = inputs.external is not None and inputs.external.domain_config == "API"
    if backend.spec.ldap and via_api and isinstance(state.desired, Projected):
        config = api_config(validated_section(backend, inputs))
        bind = ctx.cache.get(
            SECRETS, Key(backend.metadata.namespace, backend.spec.ldap.bind_credentials_secret_ref.name)
        )
        visible = without_password(config)
        desired = DesiredConfig(config, visible, json_digest([visible, text_at(bind, "metadata", "resourceVersion")]))
    return DirectoryState(ctx.now(), force_revision=rollout_gate.revision_of(ctx, backend), desired=desired)


async def with_directory(ctx: ReconcileContext, state: BackendState, declared: DirectoryState) -> BackendState:
    """Add an LDAP backend's configuration in Keystone."""
    if state.identity is None or not isinstance(state.lookup, Lookup):
        return state
    domain = state.found.id if state.found else ""
    probe_at = (state.served.metadata.annotations or {}).get(PROBE_AT, "")
    probed = state.directory.reason if state.directory else ""
    sent = declared.desired.revision if declared.desired else ""
    inputs = json_digest([domain, declared.force_revision, sent, probe_at, probed])
    try:
        directory = await _read(ctx, state, state.identity, replace(declared, domain=domain, inputs=inputs))
    except IdentityError as error:
        return replace(state, lookup=Unknown(str(error)))
    return replace(state, external=directory)


def _merged(state: BackendState, directory: DirectoryState) -> DirectoryState:
    """Add to the desired configuration what it keeps of the cloud's own."""
    if directory.desired is None:
        return directory

    adoption = adoption_after(replace(state, external=directory))
    stored = directory.stored or (adoption.original if adoption else None) or {}
    config = merge.with_other_sections(directory.desired.config, stored)
    if adoption and stored:
        config = merge.with_adopted_options(config, stored, adoption.original or stored, state.served.spec)
    return replace(directory, desired=replace(directory.desired, config=config, visible=without_password(config)))


async def _read(
    ctx: ReconcileContext, state: BackendState, identity: Identity, directory: DirectoryState
) -> DirectoryState:
    if record.recorded(state).writing:
        trial = await identity.domain_named(trial_domain_name(state))
        directory = replace(directory, trial_domain=trial.id if trial else "")

    if not directory.domain or state.keystone is None:
        return directory
    if state.keystone.domain_config == "API" or state.adopts:
        directory = _merged(state, replace(directory, stored=await identity.directory.config(directory.domain)))

    if not _should_query(state, directory):
        return directory

    known = caches_of(ctx).directory_users
    key = state.served.key
    probed = state.directory.user if state.directory else ""
    # A list can be large, so it is used only to find SQL users at first, or a name that the probe cannot supply.
    may_list = not probed or not record.recorded(state).verified
    names = state.directory.users if state.directory else ()
    lookup = await find_user(identity, directory.domain, known.get(key, ""), *names, may_list=may_list)
    if lookup.found:
        known[key] = lookup.detail

    if (lookup.found or lookup.groups_failed) and probed and state.awaits_first_file:
        users = await identity.directory.users(directory.domain, probed)
        directory = replace(directory, user_ids=tuple(user.id for user in users))
    return replace(directory, lookup=lookup)


def _should_query(state: BackendState, directory: DirectoryState) -> bool:
    """Ask for a user only when the result is needed, because Keystone may bind with a wrong password."""
    from_files = state.keystone is not None and state.keystone.domain_config == "Files"
    if state.terminating:
        return from_files and state.deletes_domain and not record.backoff(state, directory)
    if record.may_hang(state) and (from_files or directory.stored is not None):
        return False
    ready = state.stored(DOMAIN_READY)
    if (from_files or directory.stored is None) and (
        ready is None or not ready.is_true or record.recorded(state).writing
    ):
        return True  # local users must be ruled out before the first delivery
    if record.backoff(state, directory) or (state.rejection is not None and state.rejection.retry_at):
        return False
    return from_files or not record.needs_write(state, directory)
