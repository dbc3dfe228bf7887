"""Rules for deleting a backend with `onDelete: Release` or `Restore`. The marker is removed last."""

from __future__ import annotations

from typing import Final

from moorage.core.outcome import Failed, Waiting
from moorage.keystone.backend import markers
from moorage.keystone.backend.external.decide import trial_domain_is_deleted
from moorage.keystone.backend.external.state import RestoreConfig
from moorage.keystone.backend.federation.decide import unused_mapping_is_deleted
from moorage.keystone.backend.federation.desired import DesiredObjects, adoption_of
from moorage.keystone.backend.federation.kept_schema import saved_mapping
from moorage.keystone.backend.federation.ownership import is_owned, owned_providers
from moorage.keystone.backend.federation.state import (
    CreateMapping,
    FederationObjects,
    ReleaseProvider,
    UpdateMapping,
    UpdateProtocol,
    UpdateProvider,
)
from moorage.keystone.backend.ldap.stored import effective_options
from moorage.keystone.backend.roles.decide_directory import assigned_roles_are_revoked
from moorage.keystone.backend.rule import POLL, Rule, RuleResult
from moorage.keystone.backend.state import BackendState, Lookup, TagDomain
from moorage.keystone.mapping.rules import Schema, revokes_roles, version_for
from moorage.keystone.types.backend import FINALIZER
from moorage.openstack.identity.federation import MappingRules, Protocol
from moorage.runtime.spec import Event, Finalized

from .owners import declared_provider, owner_conflict, owns_config
from .policy import is_released, on_delete

_FORCE: Final = f"Remove finalizer {FINALIZER} by hand to leave everything as it is in Keystone"


def other_owner_keeps_everything(state: BackendState) -> RuleResult:
    if not owner_conflict(state):
        return None
    event = Event(
        "Warning", "OwnedByAnotherBackend", "nothing is deleted in Keystone: another backend owns the objects"
    )
    return Finalized(state.events_with(event))


def domain_is_unmarked(state: BackendState) -> RuleResult:
    """The last step of any deletion that leaves the domain."""
    domain = state.found
    if (
        domain is None
        or domain.immutable
        or not state.holds_finalizer
        or not markers.is_marked_by(domain, state.served)
    ):
        return None

    tags = markers.unmarked_tags(domain)
    if state.lineage and not is_released(state.served):  # a released domain belongs to the cloud's owner
        tags = (*tags, state.lineage.tag)
    return release_step_worked(state) or TagDomain(domain.id, tags)


def release_step_worked(state: BackendState) -> RuleResult:
    return Failed("ReleaseFailed", f"{state.failure.message}. {_FORCE}") if state.failure else None


def keystone_was_queried(state: BackendState) -> RuleResult:
    if isinstance(state.lookup, Lookup) or not state.served.status.domain_id or state.keystone is None:
        return None
    why = state.lookup.message if state.lookup else state.keystone.api_message
    return Waiting("Deleting", f"waiting to release the objects in Keystone: {why}. {_FORCE}", after=POLL)


def original_is_restored(state: BackendState) -> RuleResult:
    if on_delete(state.served) != "Restore":
        return None
    if state.desired_objects is not None:
        return _restore_provider(state, state.desired_objects)
    return _restore_config(state) if state.stores_config else _refuse("Moorage cannot read an installed domain file")


def _refuse(why: str) -> Waiting:
    message = f"the original settings cannot be restored, because {why}. Set spec.onDelete to Release or Delete"
    return Waiting("RestoreRefused", message, after=POLL)


def _restore_config(state: BackendState) -> RuleResult:
    directory = state.external
    adoption = state.served.status.adoption
    if directory is None or not owns_config(state):
        return None
    if adoption is None or adoption.original is None:
        return _refuse("none were saved")
    if directory.stored == adoption.original:
        return None

    if effective_options(directory.stored or {}).get("user") != effective_options(adoption.original).get("user"):
        return _refuse("they have another bind DN, whose password Keystone never showed")
    return RestoreConfig(directory.domain, adoption.original)


def _restore_provider(state: BackendState, desired: DesiredObjects) -> RuleResult:
    provider = declared_provider(state)
    saved = saved_mapping(state.served)
    adopted = adoption_of(state.served)
    objects = state.objects
    if provider is None or objects is None or not is_owned(state, provider):
        return None
    if saved is None or adopted is None:
        return _refuse("none were saved for this identity provider")

    protocol = objects.protocol(provider.id, adopted.protocol)
    if protocol is None:
        return _refuse(f"protocol {adopted.protocol} no longer exists")
    if step := _restore_mapping(desired, objects, saved):
        return step
    if protocol.mapping_id != saved.id:
        return UpdateProtocol(provider.id, Protocol(protocol.id, saved.id, protocol.remote_id_attribute))
    if set(provider.remote_ids) != set(adopted.remote_ids):
        return UpdateProvider(provider.id, {"remote_ids": list(adopted.remote_ids)}, "remote_ids")
    return None


def _restore_mapping(desired: DesiredObjects, objects: FederationObjects, saved: MappingRules) -> RuleResult:
    found = objects.original
    revoking = desired.version if revokes_roles(desired.version) else ""
    version = saved.version or version_for(saved.rules, Schema(revoking))
    if found is None:
        return None if saved.id in objects.mappings else CreateMapping(saved.id, saved.rules, version)

    if list(found.rules) == list(saved.rules) and saved.version in ("", found.version):
        return None
    if saved.id != desired.mapping:
        return _refuse(f"someone edited mapping {saved.id}")
    return UpdateMapping(saved.id, saved.rules, version)


def files_are_kept(state: BackendState) -> RuleResult:
    if not state.awaits_file_release:
        return None
    label = state.served.spec.keystone_ref.label
    return Waiting("Deleting", f"waiting until {label} has recorded that this backend's files stay", after=POLL)


def providers_are_unmarked(state: BackendState) -> RuleResult:
    return next((ReleaseProvider(provider.id) for provider in owned_providers(state)), None)


def backend_is_released(state: BackendState) -> RuleResult:
    return Finalized(state.events_with(Event("Normal", "Released", "the login settings stay in Keystone")))


RELEASE_RULES: Final[tuple[Rule, ...]] = (
    release_step_worked,
    keystone_was_queried,
    trial_domain_is_deleted,
    original_is_restored,
    assigned_roles_are_revoked,
    unused_mapping_is_deleted,  # after the original is restored, which ends the use of this mapping
    files_are_kept,
    providers_are_unmarked,  # after the steps that need the marker as proof of ownership
    backend_is_released,
)
