"""Rules for FederationObjectsReady.

An identity provider is created disabled, enabled once every replica protects its paths, and disabled first when a
prerequisite is lost.
"""

from collections.abc import Iterator
from typing import Any, Final

from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.plan import DomainPlan, RolePlan
from moorage.keystone.backend.reconcile.rule import OBJECT_POLL, RuleResult, Rules, evaluate, failed
from moorage.keystone.backend_settings.federation.desired import (
    DesiredObjects,
    adoption_of,
    applied_of,
    mapping_of,
    marker,
    placeholder,
    recorded_provider,
    same_rules,
    why_no_rules,
)
from moorage.keystone.backend_settings.federation.sidecar import is_registrable
from moorage.openstack.identity.federation_models import IdentityProvider, Protocol

from .adoption import description_of
from .applied import covers
from .decide_config import is_projected
from .decide_mappings import LOGIN_PREREQUISITES, nothing_is_foreign, rules_are_declared
from .ownership import (
    is_declared,
    is_enabled,
    is_owned,
    is_shared,
    is_up_to_date,
    other_protocols,
    owned_providers,
    owns_mapping,
    protocol_of,
    renamed_providers,
    uses_original,
)
from .plans import (
    CreateProtocol,
    CreateProvider,
    DeleteMapping,
    DeleteProtocol,
    DeleteProvider,
    DisableProvider,
    EnableProvider,
    MappingPlan,
    ReleaseProvider,
    ResumeProvider,
    RetainMapping,
    UpdateProtocol,
    UpdateProvider,
)
from .retention import is_retained_in_domain
from .state import FederationState


def unprotected_providers_are_disabled(state: FederationState) -> RuleResult:
    """Disable logins if the mapping rules or the projection are known to be gone. A failed lookup disables nothing."""
    if state.failure is not None or state.objects is None:
        return None
    why = _disable_reason(state)
    enabled = [item for item in owned_providers(state) if item.enabled]
    return DisableProvider(enabled[0].id, why) if why and enabled else None


def _disable_reason(state: FederationState) -> str:
    if not state.desired_objects.rules:
        return why_no_rules(state.in_effect.spec)
    if state.mount.exists and not state.mount.carries:
        return "its Keystone no longer mounts this backend's configuration"
    return ""


def objects_step_worked(state: FederationState) -> RuleResult:
    failure = state.failure
    if failure is None or isinstance(failure.plan, DomainPlan | MappingPlan | RolePlan):
        return None
    return failed(failure)


def remote_id_is_free(state: FederationState) -> RuleResult:
    """Wait while another identity provider has the remote ID.

    Keystone requires remote IDs to be unique across identity providers.
    """
    if state.objects is None or not state.objects.taken_by:
        return None
    message = (
        f"remote id {state.desired_objects.remote_id} is registered with identity provider {state.objects.taken_by},"
        " and must be unique: remove it there, or attach to another issuer"
    )
    return Waiting("RemoteIDTaken", message, after=OBJECT_POLL)


def intents_are_recorded(state: FederationState) -> RuleResult:
    """Record names in the status before creating objects, so that interrupted work is found again."""
    if covers(state):
        return None
    return Waiting("WaitingForConfigProjection", "the objects are about to be created", after=0.0, keep=True)


def provider_exists(state: FederationState) -> RuleResult:
    """Create the provider disabled. During a rename, it gets a placeholder remote ID."""
    if state.objects is None or state.desired_objects.provider in state.objects.providers:
        return None
    desired = state.desired_objects
    remote_ids = tuple(_target_ids(state, desired, ()))
    return CreateProvider(
        IdentityProvider(desired.provider, state.domain_id, False, remote_ids, description=marker(state.in_effect))
    )


def retained_provider_is_resumed(state: FederationState) -> RuleResult:
    provider = state.declared_provider
    if provider is None or not is_retained_in_domain(state, provider):
        return None
    return ResumeProvider(provider.id, description_of(state))


def provider_is_current(state: FederationState) -> RuleResult:
    """Repair the description and remote IDs. A previous remote ID stays until the rollout completes."""
    if state.objects is None:
        return None
    desired = state.desired_objects
    provider = state.objects.providers[state.desired_objects.provider]
    changes: dict[str, Any] = {}
    if provider.description != description_of(state):
        changes["description"] = description_of(state)
    target = (_adopted_ids if adoption_of(state.in_effect) else _target_ids)(state, desired, provider.remote_ids)
    if set(target) != set(provider.remote_ids):
        changes["remote_ids"] = target
    return UpdateProvider(provider.id, changes, ", ".join(changes)) if changes else None


def _adopted_ids(state: FederationState, desired: DesiredObjects, present: tuple[str, ...]) -> list[str]:
    """Replace only remote IDs that the backend declared. A provider without any may serve any issuer, and gets none."""
    adopted = adoption_of(state.in_effect)
    if adopted is None or not (present or adopted.remote_ids):
        return []

    declared = {adopted.declared_remote_id, *(adopted.later_remote_ids or ())}
    others = [item for item in present if item not in declared]
    return list(dict.fromkeys([*others, *_target_ids(state, desired, present)]))


def _target_ids(state: FederationState, desired: DesiredObjects, present: tuple[str, ...]) -> list[str]:
    """Return the remote IDs to set, or a placeholder while a renamed provider still has the desired one."""
    if not is_registrable(desired.remote_id) and desired.remote_id not in present:
        # Without remote IDs Keystone checks no issuer, so they stay until the sidecar and the mapping both check it.
        mapping = state.objects.mappings.get(desired.mapping, ()) if state.objects else ()
        return [] if is_projected(state) and same_rules(mapping, desired.rules) else list(present)
    own = placeholder(state.in_effect, desired.provider)
    if any(desired.remote_id in item.remote_ids for item in renamed_providers(state)):
        return [own]
    earlier = [] if is_projected(state) else [item for item in present if item not in (own, desired.remote_id)]
    return [*earlier, desired.remote_id]


def protocol_uses_our_mapping(state: FederationState) -> RuleResult:
    """Repair a protocol that points to another mapping, without waiting for the projection."""
    if state.objects is None:
        return None
    desired, objects = state.desired_objects, state.objects
    found = objects.protocol(desired.provider, desired.protocol)
    mapping = protocol_of(state, desired).mapping_id
    if found is None or found.mapping_id == mapping:
        return None
    if not uses_original(state) and not desired.has_mapping_in(objects):
        return None
    return UpdateProtocol(desired.provider, Protocol(found.id, mapping, found.remote_id_attribute))


def unused_mapping_is_deleted(state: FederationState) -> RuleResult:
    """Delete the mapping that an edit needed, once the adopted protocol is back on its original one."""
    if state.objects is None or adoption_of(state.in_effect) is None:
        return None

    desired, objects = state.desired_objects, state.objects
    provider = objects.providers.get(desired.provider)
    if provider is None or not is_owned(state, provider) or not (state.terminating or uses_original(state)):
        return None

    used = {item.mapping_id for item in objects.protocols[provider.id]} | objects.users.keys()
    return DeleteMapping(desired.mapping) if desired.mapping in objects.mappings.keys() - used else None


def adopted_provider_is_enabled(state: FederationState) -> RuleResult:
    """Wait while an adopted identity provider is disabled.

    Someone may have disabled it in an emergency, so it is only reported and never enabled.
    """
    adopted = adoption_of(state.in_effect)
    if adopted is None or state.objects is None or is_enabled(state):
        return None
    message = (
        f"identity provider {adopted.name} is disabled, and Moorage never enables an adopted one."
        f" To allow logins: openstack identity provider set --enable {adopted.name}"
    )
    return Waiting("AdoptedProviderDisabled", message, after=OBJECT_POLL)


def enabling_is_safe(state: FederationState) -> RuleResult:
    """Allow logins only once every replica protects the path and the mapping is current."""
    if is_up_to_date(state):
        return None
    if not is_projected(state):
        return Waiting("WaitingForConfigProjection", "the identity provider is enabled once ConfigProjected is True")
    if evaluate(LOGIN_PREREQUISITES, state) is None:
        return None
    return Waiting("WaitingForMappings", "the identity provider is enabled once MappingsReady is True")


def earlier_providers_are_disabled(state: FederationState) -> RuleResult:
    """After a rename has rolled out, disable the old provider and free its remote ID."""
    if not is_projected(state):
        return None
    for provider in renamed_providers(state):
        none = (placeholder(state.in_effect, provider.id),)
        if is_shared(state, provider.id):
            others = [item for item in provider.remote_ids if item != state.desired_objects.remote_id]
            if len(others) < len(provider.remote_ids):
                return UpdateProvider(provider.id, {"remote_ids": others or list(none)}, "remote_ids")
        elif provider.enabled or provider.remote_ids != none:
            return DisableProvider(provider.id, "identityProviderName changed", none)
    return None


def protocol_exists(state: FederationState) -> RuleResult:
    """Create or update the protocol once the configuration is projected.

    The protocol has its own remote ID attribute, so it does not depend on keystone.conf.
    """
    if state.objects is None or not is_projected(state):
        return None
    desired, objects = state.desired_objects, state.objects
    found = objects.protocol(desired.provider, desired.protocol)
    protocol = protocol_of(state, desired)
    if found is None:
        return CreateProtocol(desired.provider, protocol)
    return UpdateProtocol(desired.provider, protocol) if found != protocol else None


def provider_is_enabled(state: FederationState) -> RuleResult:
    if state.objects is None or not is_projected(state) or is_enabled(state):
        return None
    return EnableProvider(state.desired_objects.provider)


def earlier_objects_are_deleted(state: FederationState) -> RuleResult:
    """Delete renamed protocols, then the objects of renamed providers."""
    if state.objects is None or not is_projected(state):
        return None
    desired = state.desired_objects
    for item in state.objects.protocols.get(desired.provider, ()):
        if item.id != desired.protocol and is_declared(state, desired.provider, item):
            return DeleteProtocol(desired.provider, item.id)
    return next((plan for provider in _earlier_names(state) if (plan := teardown(state, provider))), None)


def _earlier_names(state: FederationState) -> Iterator[str]:
    desired = state.desired_objects
    names = [item.name for item in applied_of(state.in_effect).identity_providers]
    names += [provider.id for provider in renamed_providers(state)]
    return (name for name in dict.fromkeys(names) if name != desired.provider)


def teardown(
    state: FederationState, provider: str
) -> DeleteProtocol | DeleteMapping | RetainMapping | DeleteProvider | ReleaseProvider | None:
    """Return the next deletion for a disabled provider: its protocols, its mapping, then the provider itself.

    A mapping or provider that a foreign protocol uses is retained, because its users would otherwise be locked out.
    """
    objects = state.objects
    record = recorded_provider(state.in_effect, provider)
    if objects is None:
        return None
    found = objects.providers.get(provider)
    ours = found is not None and is_owned(state, found)
    declared = [item for item in objects.protocols.get(provider, ()) if is_declared(state, provider, item)]
    if ours and declared:
        return DeleteProtocol(provider, declared[0].id)

    desired = state.desired_objects
    unrecorded = desired.mapping if desired.provider == provider else mapping_of(provider)
    mapping = record.mapping if record else unrecorded
    if mapping in objects.mappings and owns_mapping(state, provider, mapping):
        user = objects.users.get(mapping)
        return RetainMapping(mapping, user) if user else DeleteMapping(mapping)
    if not ours:
        return None
    return ReleaseProvider(provider) if other_protocols(state, provider) else DeleteProvider(provider)


OBJECT_RULES: Final[Rules[FederationState]] = (
    objects_step_worked,
    rules_are_declared,
    remote_id_is_free,
    nothing_is_foreign,
    intents_are_recorded,  # before anything is created, so that it is found again after a crash
    provider_exists,
    retained_provider_is_resumed,  # before the description changes, which shows that its users are locked
    provider_is_current,
    protocol_uses_our_mapping,
    unused_mapping_is_deleted,
    adopted_provider_is_enabled,
    enabling_is_safe,  # before the steps below, which allow logins
    earlier_providers_are_disabled,
    protocol_exists,
    provider_is_enabled,
    earlier_objects_are_deleted,  # last, once their replacements serve logins
)
