"""Take over an identity provider in use, and hand it back."""

from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.adoption.decide import (
    SAVING,
    held_adoption,
    may_take_over,
    predates_moorage,
    waiting_for,
)
from moorage.keystone.backend.reconcile.adoption.owners import was_adopted
from moorage.keystone.backend.reconcile.adoption.release import refuse_restore
from moorage.keystone.backend.reconcile.rule import OBJECT_POLL, RuleResult
from moorage.keystone.backend_settings import markers
from moorage.keystone.backend_settings.adoption import on_delete
from moorage.keystone.backend_settings.compare.effects import are_equivalent
from moorage.keystone.backend_settings.federation.desired import DesiredObjects, adoption_of, marker
from moorage.keystone.backend_settings.federation.kept_schema import saved_mapping
from moorage.keystone.backend_settings.federation.objects import FederationObjects
from moorage.keystone.mapping.rules import Schema, revokes_roles, version_for
from moorage.keystone.types.backend import AdoptedProvider, Adoption
from moorage.openstack.identity.federation_models import MappingRules, Protocol

from .changes import mapping_changes, provider_changes
from .ownership import is_owned, owned_providers
from .plans import CreateMapping, ReleaseProvider, UpdateMapping, UpdateProtocol, UpdateProvider
from .retention import held_return, is_retained_in_domain
from .state import FederationState


def adoption_after(state: FederationState) -> Adoption | None:
    """Return `status.adoption`. The original follows the cloud until the marker is set."""
    stored = state.in_effect.status.adoption
    if not state.is_external:
        return None

    if state.deployed_by:
        return stored
    if _takes_over(state) and predates_moorage(state):
        return Adoption(provider=_adopted_provider(state), original=_original(state))

    provider = state.declared_provider
    if stored is None and provider and is_owned(state, provider) and was_adopted(state):
        return Adoption(provider=_adopted_provider(state))
    return _with_declared_remote_id(state, _with_schema_version(state, stored)) if stored else None


def adoption_is_recorded(state: FederationState) -> RuleResult:
    return SAVING if adoption_after(state) != state.in_effect.status.adoption else None


def _takes_over(state: FederationState) -> bool:
    provider = state.declared_provider
    if provider is None or provider.domain_id != state.domain_id or is_retained_in_domain(state, provider):
        return False
    return may_take_over(state) and not is_owned(state, provider)


def _original(state: FederationState) -> JsonObject | None:
    mapping = state.objects.original if state.objects else None
    if mapping is None:
        return None
    return {"rules": list(mapping.rules), **({"schema_version": mapping.version} if mapping.version else {})}


def _with_schema_version(state: FederationState, stored: Adoption) -> Adoption:
    """Complete a record that lacks the schema version, while Keystone still has the original rules."""
    mapping = state.objects.original if state.objects else None
    if mapping is None or stored.original != {"rules": list(mapping.rules)}:
        return stored
    return stored.model_copy(update={"original": _original(state)})


def _with_declared_remote_id(state: FederationState, stored: Adoption) -> Adoption:
    """Record an edited issuer before it is registered, so that the next edit removes it again."""
    adopted = adoption_of(state.in_effect)
    if adopted is None:
        return stored

    remote_id = state.desired_objects.remote_id
    later = adopted.later_remote_ids or ()
    if remote_id in (adopted.declared_remote_id, *adopted.remote_ids, *later):
        return stored
    return stored.model_copy(update={"provider": adopted.model_copy(update={"later_remote_ids": (*later, remote_id)})})


def _adopted_provider(state: FederationState) -> AdoptedProvider | None:
    provider = state.declared_provider
    desired = state.desired_objects
    if provider is None or state.objects is None:
        return None

    protocol = state.objects.protocol(provider.id, desired.protocol)
    return AdoptedProvider(
        name=provider.id,
        protocol=desired.protocol,
        mapping=protocol.mapping_id if protocol else None,
        remote_id_attribute=protocol.remote_id_attribute if protocol else None,
        remote_ids=tuple(sorted(provider.remote_ids)),
        declared_remote_id=desired.remote_id,
    )


def provider_is_adopted(state: FederationState) -> RuleResult:
    provider = state.declared_provider
    if provider is None:
        return _deleted_by_hand(state)
    if is_retained_in_domain(state, provider) and not is_owned(state, provider):
        return waiting_for(held_return(state, provider))
    if not _takes_over(state):
        return adoption_is_recorded(state)
    if not state.is_external:
        return waiting_for(held_adoption(state, mapping_changes(state)))

    marking = UpdateProvider(provider.id, {"description": description_of(state)}, "the owner")
    # The record comes first, because the desired rules name the provider's other remote IDs.
    return adoption_is_recorded(state) or waiting_for(held_adoption(state, provider_changes(state))) or marking


def description_of(state: FederationState) -> str:
    """Return the description that the declared provider should have."""
    provider = state.declared_provider
    if provider is not None and adoption_of(state.in_effect):
        return markers.marked_description(markers.unmarked_description(provider), state.in_effect, markers.ADOPTED)
    return marker(state.in_effect)


def _deleted_by_hand(state: FederationState) -> RuleResult:
    adopted = adoption_of(state.in_effect)
    if adopted is None or state.objects is None:
        return None
    message = (
        f"adopted identity provider {adopted.name} was deleted in Keystone; create it again there,"
        " or delete and recreate this backend, after checking the effects with `moorage delete --dry-run`"
    )
    return Waiting("IdentityProviderNotFound", message, after=OBJECT_POLL)


def bypassed_edit(state: FederationState) -> str:
    """Warn of an edit of the original mapping that logins bypass. Moorage neither undoes nor follows it."""
    adoption = None if state.deployed_by else state.in_effect.status.adoption
    if adoption is None or not adoption.original or state.objects is None:
        return ""

    desired, objects = state.desired_objects, state.objects
    original = objects.original
    protocol = objects.protocol(desired.provider, desired.protocol)
    if original is None or protocol is None or protocol.mapping_id == original.id:
        return ""
    if are_equivalent(original.rules, adoption.original.get("rules") or ()):
        return ""

    return (
        f"mapping {original.id} was edited after its adoption, but protocol {protocol.id} uses mapping"
        f" {protocol.mapping_id}, which follows spec.mappings. To affect these logins, make the edit there too"
    )


def provider_is_restored(state: FederationState) -> RuleResult:
    if on_delete(state.in_effect) != "Restore":
        return None

    provider = state.declared_provider
    saved = saved_mapping(state.in_effect)
    adopted = adoption_of(state.in_effect)
    objects = state.objects
    if provider is None or objects is None or not is_owned(state, provider):
        return None
    if saved is None or adopted is None:
        return refuse_restore("none were saved for this identity provider")

    protocol = objects.protocol(provider.id, adopted.protocol)
    if protocol is None:
        return refuse_restore(f"protocol {adopted.protocol} no longer exists")
    if step := _restore_mapping(state.desired_objects, objects, saved):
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
        return refuse_restore(f"someone edited mapping {saved.id}")
    return UpdateMapping(saved.id, saved.rules, version)


def providers_are_unmarked(state: FederationState) -> RuleResult:
    return next((ReleaseProvider(provider.id) for provider in owned_providers(state)), None)
