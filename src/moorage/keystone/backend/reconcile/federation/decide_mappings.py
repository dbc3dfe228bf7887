"""Rules for MappingsReady: mapping rules, groups and role assignments match the spec."""

from typing import Final

from moorage.core.edits import HeldChange
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.backend.reconcile.plan import RolePlan
from moorage.keystone.backend.reconcile.roles.decide import (
    names_are_resolved,
    requests_for_projects_worked,
    roles_are_granted,
    undeclared_roles_are_revoked,
)
from moorage.keystone.backend.reconcile.roles.ownership import no_undeclared_role_remains
from moorage.keystone.backend.reconcile.rule import OBJECT_POLL, RuleResult, Rules, failed
from moorage.keystone.backend_settings.causes import REMOVES_ASSIGNMENTS, outcome_of, stored_hold
from moorage.keystone.backend_settings.federation.desired import why_no_rules
from moorage.keystone.backend_settings.federation.objects import SchemaRefusal
from moorage.keystone.backend_settings.mappings.schema_version import defaults_to_schema_3, permanent_roles_line
from moorage.keystone.mapping.rules import grants_project_roles

from .adoption import provider_is_adopted
from .applied import covers
from .mapping_gate import held_rules
from .ownership import ownership_conflict, uses_original
from .plans import CreateGroups, CreateMapping, MappingPlan, UpdateMapping
from .state import FederationState

_SCHEMA_POLL: Final = 120.0
"""Seconds between attempts to switch the schema. Each lists the cloud's role assignments."""


def rules_are_declared(state: FederationState) -> RuleResult:
    """Stall if the backend has no mapping rules to apply.

    Keystone rejects a mapping without rules, and a protocol needs a mapping.
    """
    if state.desired_objects.rules:
        return None
    is_disabled = state.objects and state.objects.providers and not state.deployed_by
    closed = " the identity provider is disabled" if is_disabled else " nobody can log in"
    spec = state.in_effect.spec
    fix = "run `moorage lint` for the right spelling" if spec.mappings else "declare at least one rule"
    return Stalled("NoMappingRules", f"{why_no_rules(spec)}, so{closed}; {fix}")


def nothing_is_foreign(state: FederationState) -> RuleResult:
    """Report objects that this backend does not own, unless it may take them over."""
    if step := provider_is_adopted(state):
        return step

    message = ownership_conflict(state)
    return Waiting("ForeignFederationObject", message, after=OBJECT_POLL) if message else None


def mappings_step_worked(state: FederationState) -> RuleResult:
    failure = state.failure
    if failure is None or not isinstance(failure.plan, MappingPlan | RolePlan):
        return None
    return failed(failure)


def mapping_intents_are_recorded(state: FederationState) -> RuleResult:
    return (
        None
        if covers(state)
        else Waiting("ApplyingMappings", "the objects are about to be created", after=0.0, keep=True)
    )


def provider_was_created(state: FederationState) -> RuleResult:
    """Wait until the identity provider exists.

    It must exist before the mapping, because its description proves who owns the mapping.
    """
    if state.objects is None or state.desired_objects.provider in state.objects.providers:
        return None
    return Waiting(
        "ApplyingMappings", f"identity provider {state.desired_objects.provider} does not exist yet", keep=True
    )


def schema_hold_is_recorded(state: FederationState) -> RuleResult:
    """Wait until the status records that the switch of the schema version is held.

    New rules can make hand-made roles look mapped, so a hold that is not stored first could be lost.
    """
    is_held = state.objects is not None and isinstance(state.objects.schema_obstacle, HeldChange)
    if not is_held or stored_hold(state.in_effect, REMOVES_ASSIGNMENTS):
        return None
    return Waiting("ApplyingMappings", "the hold of the schema version is being recorded", after=0.0)


def mapping_is_current(state: FederationState) -> RuleResult:
    """Create the mapping or update it in place. An edit never deletes it."""
    if state.objects is None or uses_original(state):
        return None
    desired, objects = state.desired_objects, state.objects
    if desired.mapping not in objects.mappings:
        return CreateMapping(desired.mapping, desired.rules, desired.version)
    return None if desired.has_mapping_in(objects) else UpdateMapping(desired.mapping, desired.rules, desired.version)


def groups_exist(state: FederationState) -> RuleResult:
    """Create missing groups. Groups are never changed or deleted."""
    if state.objects is None:
        return None
    missing = tuple(
        (group.name, group.description)
        for group in state.desired_objects.groups
        if group.name not in state.roles.groups
    )
    return CreateGroups(state.domain_id, missing) if missing else None


def no_rule_is_held(state: FederationState) -> RuleResult:
    return outcome_of(held_rules(state), after=OBJECT_POLL)


def schema_is_current(state: FederationState) -> RuleResult:
    obstacle = state.objects.schema_obstacle if state.objects else None
    if not isinstance(obstacle, SchemaRefusal):
        return outcome_of(obstacle, after=_SCHEMA_POLL)

    spec = state.in_effect.spec
    is_withheld = defaults_to_schema_3(spec) and not grants_project_roles(state.desired_objects.rules)
    effect = "without their projects, whose roles would be permanent" if is_withheld else "without it"
    message = (
        f"mapping schema 3.0 needs Keystone 29 (2026.1) or later, and this one did not accept it ({obstacle.why})."
        f" The rules apply {effect}. Upgrade Keystone, or accept that logins remove no roles by writing"
        f" {permanent_roles_line(spec)}"
    )
    return Waiting("MappingSchemaUnsupported", message, after=_SCHEMA_POLL)


LOGIN_PREREQUISITES: Final[Rules[FederationState]] = (
    mappings_step_worked,
    undeclared_roles_are_revoked,  # even if there are no mapping rules
    rules_are_declared,
    nothing_is_foreign,
    mapping_intents_are_recorded,
    provider_was_created,
    schema_hold_is_recorded,
    mapping_is_current,
    groups_exist,
    roles_are_granted,
    names_are_resolved,
)
MAPPING_RULES: Final[Rules[FederationState]] = (
    *LOGIN_PREREQUISITES,
    no_rule_is_held,
    schema_is_current,
    no_undeclared_role_remains,
    requests_for_projects_worked,
)
