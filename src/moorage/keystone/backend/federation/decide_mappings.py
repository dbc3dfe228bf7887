"""Rules for MappingsReady: mapping rules, groups and role assignments match the spec."""

from __future__ import annotations

from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.backend.adoption.decide import provider_is_adopted
from moorage.keystone.backend.rule import OBJECT_POLL, Rule, RuleResult, failed
from moorage.keystone.backend.state import BackendState

from .applied import covers, revocable
from .desired import same_rules, why_no_rules
from .ownership import desired_and_observed, ownership_conflict, uses_original
from .state import CreateGroups, CreateMapping, GrantRoles, MappingPlan, RevokeRoles, UpdateMapping, ids


def rules_are_declared(state: BackendState) -> RuleResult:
    """Keystone rejects a mapping without rules, and a protocol needs a mapping."""
    if state.desired_objects is None or state.desired_objects.rules:
        return None
    closed = " the identity provider is disabled" if state.objects and state.objects.providers else " nobody can log in"
    spec = state.backend.spec
    fix = "run `moorage lint` for the right spelling" if spec.mappings else "declare at least one rule"
    return Stalled("NoMappingRules", f"{why_no_rules(spec)}, so{closed}; {fix}")


def nothing_is_foreign(state: BackendState) -> RuleResult:
    """Report objects that this backend does not own, unless it may take them over."""
    if step := provider_is_adopted(state):
        return step

    message = ownership_conflict(state)
    return Waiting("ForeignFederationObject", message, after=OBJECT_POLL) if message else None


def mappings_step_worked(state: BackendState) -> RuleResult:
    failure = state.failure
    if failure is None or not isinstance(failure.plan, MappingPlan):
        return None
    return failed(failure)


def undeclared_roles_are_revoked(state: BackendState) -> RuleResult:
    """Revoke assignments that are no longer declared, even if there are no mapping rules."""
    found = revocable(state)
    return RevokeRoles(found) if found and state.failure is None else None


def mapping_intents_are_recorded(state: BackendState) -> RuleResult:
    return (
        None
        if covers(state)
        else Waiting("ApplyingMappings", "the objects are about to be created", after=0.0, keep=True)
    )


def provider_was_created(state: BackendState) -> RuleResult:
    """The identity provider must exist first, because its description proves who owns the mapping."""
    if (pair := desired_and_observed(state)) is None or pair[0].provider in pair[1].providers:
        return None
    return Waiting("ApplyingMappings", f"identity provider {pair[0].provider} does not exist yet", keep=True)


def mapping_is_current(state: BackendState) -> RuleResult:
    """Create the mapping or update it in place. An edit never deletes it."""
    if (pair := desired_and_observed(state)) is None or uses_original(state):
        return None
    desired, objects = pair
    found = objects.mappings.get(desired.mapping)
    if found is None:
        return CreateMapping(desired.mapping, desired.rules)
    return None if same_rules(found, desired.rules) else UpdateMapping(desired.mapping, desired.rules)


def groups_exist(state: BackendState) -> RuleResult:
    """Create missing groups. Groups are never changed or deleted."""
    if (pair := desired_and_observed(state)) is None:
        return None
    missing = tuple((group.name, group.description) for group in pair[0].groups if group.name not in pair[1].groups)
    return CreateGroups(state.domain_id, missing) if missing else None


def roles_are_granted(state: BackendState) -> RuleResult:
    """Grant every assignment that can be resolved, without waiting for the others."""
    if (pair := desired_and_observed(state)) is None:
        return None
    missing = ids(pair[1].resolved.values()) - pair[1].grants
    ordered = tuple(grant for grant in dict.fromkeys(pair[1].resolved.values()) if grant in missing)
    return GrantRoles(ordered) if ordered else None


def names_are_resolved(state: BackendState) -> RuleResult:
    """Poll until the referenced roles and projects exist."""
    if state.objects is None or not state.objects.missing:
        return None
    message = f"{join_limited(state.objects.missing, 5)} not found"
    return Waiting("RoleOrProjectNotFound", message, after=OBJECT_POLL)


MAPPING_RULES: Final[tuple[Rule, ...]] = (
    mappings_step_worked, undeclared_roles_are_revoked, rules_are_declared, nothing_is_foreign, mapping_intents_are_recorded,
    provider_was_created, mapping_is_current, groups_exist, roles_are_granted, names_are_resolved,
)  # fmt: skip
