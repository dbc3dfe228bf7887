"""Rules for a backend whose identity provider, mapping and protocol a deployment tool writes.

Moorage only compares these three objects. It still manages the domain, the groups and their roles.
"""

from typing import TYPE_CHECKING, Final

from moorage.core.outcome import Waiting
from moorage.keystone.backend.reconcile.adoption import release
from moorage.keystone.backend.reconcile.lifecycle import decide_deletion as deletion
from moorage.keystone.backend.reconcile.roles.decide import (
    names_are_resolved,
    requests_for_projects_worked,
    roles_are_granted,
    undeclared_roles_are_revoked,
)
from moorage.keystone.backend.reconcile.roles.ownership import no_undeclared_role_remains
from moorage.keystone.backend.reconcile.rule import OBJECT_POLL, RuleResult, Rules, failed
from moorage.keystone.backend_settings.adoption import on_delete
from moorage.keystone.backend_settings.compare.effects import are_equivalent
from moorage.keystone.backend_settings.mappings.exported import NOBODY, has_declared_effect, required_version
from moorage.keystone.types.external import KOLLA_STEPS

from . import decide_mappings as mappings
from .plans import RestoreRoles, WithdrawRoles
from .state import FederationState

if TYPE_CHECKING:
    from moorage.openstack.identity.federation_models import MappingRules

WAITING_FOR_DEPLOYMENT: Final = "WaitingForDeployment"


def mapping_in_use(state: FederationState) -> MappingRules | None:
    desired = state.desired_objects
    return state.objects.mapping_in_use(desired.provider, desired.protocol) if state.objects else None


def difference(state: FederationState) -> str:
    """Describe what the tool has yet to write, or return ""."""
    if state.objects is None:
        return ""

    desired = state.desired_objects
    provider = state.declared_provider
    mapping = mapping_in_use(state)
    label = f"identity provider {desired.provider}"

    if provider is None or mapping is None:
        return "" if state.terminating else f"Keystone has no {label} with protocol {desired.protocol}"
    if state.terminating:  # the tool would enable a disabled provider again
        return "" if are_equivalent(mapping.rules, NOBODY) else f"{label} still admits users"

    if provider.remote_ids != (desired.remote_id,):
        return f"{label} has other remote IDs than spec.oidc.issuer"
    if not has_declared_effect(mapping.rules, state.in_effect.spec):
        return f"mapping {mapping.id} has other rules than this backend, so the old access remains"

    version = required_version(state.in_effect.spec)
    if version and mapping.version and version != mapping.version:
        line = f'to keep it, write mappingSchemaVersion: "{mapping.version}"'
        return f"mapping {mapping.id} has schema {mapping.version} instead of {version} ({line})"

    return ""


def provider_is_in_domain(state: FederationState) -> RuleResult:
    provider = state.declared_provider
    if provider is None or provider.domain_id == state.domain_id:
        return None

    message = (
        f"identity provider {provider.id} exists in domain {provider.domain_id}, and Keystone cannot move it:"
        " adopt that domain, or set another identityProviderName"
    )
    return Waiting("ForeignFederationObject", message, after=OBJECT_POLL)


def objects_are_deployed(state: FederationState) -> RuleResult:
    if not state.deployment_fault:
        return None

    return Waiting(WAITING_FOR_DEPLOYMENT, f"{state.deployment_fault}; {KOLLA_STEPS}", after=OBJECT_POLL)


def provider_is_enabled(state: FederationState) -> RuleResult:
    provider = state.declared_provider
    if provider is None or provider.enabled:
        return None

    message = (
        f"identity provider {provider.id} is disabled, and the next run of {state.deployed_by} enables it."
        " To keep users out, remove spec.mappings and export again"
    )
    return Waiting("AdoptedProviderDisabled", message, after=OBJECT_POLL)


def logins_have_stopped(state: FederationState) -> RuleResult:
    if not state.deployment_fault:
        return None

    message = (
        f"{state.deployment_fault}. Remove the backend's manifest, then {KOLLA_STEPS}."
        " To keep the logins instead, set spec.onDelete to Release"
    )
    return Waiting("Deleting", message, after=OBJECT_POLL)


def roles_are_withdrawn(state: FederationState) -> RuleResult:
    """Withdraw the users' roles, unless the users are about to be deleted with their domain."""
    provider = state.declared_provider
    has_users = provider is not None and provider.domain_id == state.domain_id
    keeps_domain = not state.deletes_domain or bool(state.successors)
    return WithdrawRoles() if has_users and keeps_domain and not state.has_withdrawn_roles else None


def withdrawn_roles_are_restored(state: FederationState) -> RuleResult:
    if state.failure is not None and isinstance(state.failure.plan, RestoreRoles):
        return failed(state.failure)
    return RestoreRoles() if state.has_withdrawn_roles else None


def nothing_is_restored(state: FederationState) -> RuleResult:
    return (
        release.refuse_restore(f"{state.deployed_by} writes them") if on_delete(state.in_effect) == "Restore" else None
    )


OBJECT_RULES: Final[Rules[FederationState]] = (
    provider_is_in_domain,
    objects_are_deployed,
    mappings.rules_are_declared,
    withdrawn_roles_are_restored,
    provider_is_enabled,
)

MAPPING_RULES: Final[Rules[FederationState]] = (
    mappings.mappings_step_worked,
    undeclared_roles_are_revoked,  # at once, since this needs no run of the tool
    provider_is_in_domain,
    mappings.mapping_intents_are_recorded,
    mappings.groups_exist,  # before the tool installs rules that name them
    mappings.no_rule_is_held,  # before the user is told to export
    objects_are_deployed,  # before new roles, which the old rules could give to more users
    roles_are_granted,
    names_are_resolved,
    mappings.schema_is_current,
    no_undeclared_role_remains,
    requests_for_projects_worked,
)

DELETION_RULES: Final[Rules[FederationState]] = (
    deletion.deletion_step_worked,
    deletion.api_is_ready_for_deletion,
    deletion.deletion_lookup_worked,
    logins_have_stopped,
    roles_are_withdrawn,  # once no login can grant them again
    deletion.domain_is_retained,
    deletion.domain_has_successor,
    deletion.no_create_is_pending,
    deletion.domain_is_gone,
    deletion.domain_is_removed,
)

RELEASE_RULES: Final[Rules[FederationState]] = (
    release.release_step_worked,
    release.release_lookup_worked,
    nothing_is_restored,
    release.backend_is_released,
)
