"""Build a federated backend's conditions, status fields and events."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.meta import JsonObject
from moorage.core.outcome import Failed, Outcome, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.keystone.backend.reconcile.adoption.owners import owner_conflict
from moorage.keystone.backend.reconcile.lifecycle import report_parts as parts
from moorage.keystone.backend.reconcile.lifecycle.health import checks_of
from moorage.keystone.backend.reconcile.roles.ownership import (
    claims_all_roles,
    ownership_status,
    roles_note,
)
from moorage.keystone.backend.reconcile.roles.project_report import projects_status
from moorage.keystone.backend.reconcile.rule import RuleResult, Rules, evaluate
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.adoption import is_released
from moorage.keystone.backend_settings.federation.objects import FederationObjects
from moorage.keystone.backend_settings.markers import is_marked_by
from moorage.keystone.types.backend import (
    CHANGE_HELD_BACK,
    DOMAIN_READY,
    FEDERATION_OBJECTS_READY,
    MAPPINGS_READY,
    Applied,
)
from moorage.runtime.rules import Unknown
from moorage.runtime.spec import Event, Report

from .adoption import adoption_after, bypassed_edit
from .applied import applied_after, released_groups
from .decide import DOMAIN_RULES, rules_for
from .decide_config import config_rules
from .decide_deletion import logins_are_disabled
from .decide_mappings import nothing_is_foreign
from .deployed import provider_is_in_domain
from .health import provider_checks
from .state import FederationState

_PROOF: Final = "the cloud's web server redirects logins to the provider; it does not show which files it loaded"


def report(state: FederationState, outcome: Outcome) -> Report:
    if state.terminating:
        return parts.deletion_report(state, outcome, _deletion_conditions(state), _records(state))
    if conflict := owner_conflict(state):
        return parts.conflict_report(state, FEDERATION_OBJECTS_READY, conflict)

    domain_result = evaluate(DOMAIN_RULES, state)
    config_result = evaluate(config_rules(state), state)
    domain = parts.domain_condition(state, domain_result)
    config = parts.config_condition(state, config_result, _PROOF, _stale(state))
    required = (domain, *_federated(state, domain, domain_result), config)
    found = parts.for_generation(state, outcome, (*required, parts.ready_condition(state, required)))

    objects = next(item for item in found if item.type == FEDERATION_OBJECTS_READY)
    status = parts.domain_status(state, domain) | _details(state) | _records(state)
    status |= ownership_status(state) | projects_status(state, parts.first_cause(required))
    if not _awaits_removals(state):
        status |= parts.accepted_status(state, in_effect=objects.is_true or _has_users(state))
    status |= parts.approval_status(state, status, approved=state.proposal, fallback=state.fallback)

    objects_result = evaluate(rules_for(state).objects, state) if objects.reason == CHANGE_HELD_BACK else None
    held = parts.first_hold(domain_result, objects_result, config_result)

    events = parts.events_of(state, outcome, found, _group_events(state), _warnings(state))
    return Report(found, status, events, checks=checks_of(state, provider_checks(state)), held=held)


def _awaits_removals(state: FederationState) -> bool:
    """Whether the accepted settings must not be recorded yet, because Keystone may lack their removals.

    During a hold, the record shows which removals are in effect, so it waits until Keystone has them.
    """
    is_unwritten = state.objects is None or state.failure is not None or bool(state.deployment_fault)
    return is_unwritten and state.holds_spec and state.in_effect.status.accepted is not None


def _has_users(state: FederationState) -> bool:
    """Whether users may already have logged in. From then on, mapping rules and roles take effect at once."""
    adopted = bool(state.in_effect.status.adoption) and is_marked_by(state.declared_provider, state.in_effect)
    return adopted or state.in_effect.status.accepted is not None


def _records(state: FederationState) -> JsonObject:
    """Build the status fields that record the applied objects and the adoption.

    `status.applied` stays as it is if Keystone was not queried.
    """
    applied = parts.applied_status(_applied_record(state, state.objects)) if state.objects else {}
    return applied | parts.adoption_status(adoption_after(state))


def _applied_record(state: FederationState, objects: FederationObjects) -> Applied:
    settled = evaluate(DOMAIN_RULES, state) is None
    if state.deployed_by:
        return applied_after(state, creating=settled and provider_is_in_domain(state) is None)

    creating = settled and bool(state.desired_objects.rules) and not nothing_is_foreign(state) and not objects.taken_by
    return applied_after(state, creating=creating)


def _group_events(state: FederationState) -> list[Event]:
    note = "is no longer declared; it stays in Keystone, without role assignments of this backend"
    events = [Event("Normal", "FederationGroupReleased", f"group {name!r} {note}") for name in released_groups(state)]
    return events + parts.role_warnings(state) if state.objects else events


def _warnings(state: FederationState) -> Iterator[tuple[str, str]]:
    yield from (("MappingCaution", caution) for caution in state.details.cautions)
    if warning := bypassed_edit(state):
        yield "MappingEditBypassed", warning


def _stale(state: FederationState) -> str:
    """Mention stale metadata, as an early warning that the provider is not responding."""
    document = state.details.document
    return f", with the last good metadata of its provider: {document.why}" if document and document.stale else ""


def _federated(state: FederationState, domain: Condition, result: RuleResult) -> tuple[Condition, ...]:
    """Build the federation conditions. Stored ones are kept unless the domain is known not to be ready."""
    if result is not None or state.objects is None:
        return tuple(
            _without_lookup(state, type_, domain, result) for type_ in (FEDERATION_OBJECTS_READY, MAPPINGS_READY)
        )
    objects = _condition(
        state,
        FEDERATION_OBJECTS_READY,
        rules_for(state).objects,
        ("FederationObjectsProvisioned", _objects_message(state)),
    )
    mappings = _condition(
        state, MAPPINGS_READY, rules_for(state).mappings, ("MappingsApplied", _mappings_message(state))
    )
    return objects, _cautioned(state, _of_applied_generation(state, mappings))


def _of_applied_generation(state: FederationState, mappings: Condition) -> Condition:
    """Give the MappingsReady condition the generation of the rules that are in effect.

    While the declared rules are held back, MappingsReady describes those of an earlier generation.
    """
    stored = state.stored(MAPPINGS_READY)
    if mappings.reason == CHANGE_HELD_BACK:
        return mappings

    held = state.held_for(*causes.EDITS) or state.holds_rules
    return replace(mappings, observed_generation=stored.observed_generation) if held and stored else mappings


def _without_lookup(state: FederationState, type_: str, domain: Condition, result: RuleResult) -> Condition:
    if type_ == MAPPINGS_READY and claims_all_roles(state) and isinstance(state.lookup, Unknown):
        return conditions.false(type_, "RolesNotCompared", state.lookup.message)

    stored = state.stored(type_)
    transient = result is None or (isinstance(result, Waiting | Failed) and result.keep)
    if transient and stored is not None:
        return stored
    return conditions.false(type_, "DomainNotReady", f"{DOMAIN_READY}: {domain.reason}")


def _condition(state: FederationState, type_: str, rules: Rules[FederationState], good: tuple[str, str]) -> Condition:
    result = evaluate(rules, state)
    if result is None:
        return conditions.true(type_, *good)
    stored = state.stored(type_)
    if isinstance(result, Waiting | Failed) and result.keep and stored is not None and stored.is_true:
        return stored
    return parts.false_condition(type_, result)


def _cautioned(state: FederationState, mappings: Condition) -> Condition:
    """Append warnings about rules that Keystone accepted but that will not work."""
    cautions = list(filter(None, (bypassed_edit(state), *state.details.cautions)))
    if not cautions or not mappings.is_true:
        return mappings
    detail = "; ".join(cautions[:3])
    return replace(mappings, message=f"{mappings.message}. Caution: {detail}")


def _objects_message(state: FederationState) -> str:
    desired = state.desired_objects
    return f"users log in through identity provider {desired.provider}, protocol {desired.protocol}"


def _mappings_message(state: FederationState) -> str:
    desired = state.desired_objects
    counts = (
        f"{len(desired.rules)} rules, {len(desired.groups)} groups, {len(state.requested_assignments)} role assignments"
    )
    return f"{counts} are applied{roles_note(state)}"


def _details(state: FederationState) -> JsonObject:
    """Report metadata and certificate details. None removes a field."""
    document = state.details.document
    details = state.details
    shown: JsonObject = {}
    if document is not None and document.fetched is not None:
        shown["fetchedAt"] = format_timestamp(document.fetched)
    if document is not None and document.valid_until is not None:
        shown["validUntil"] = format_timestamp(document.valid_until)
    if document is not None and document.stale:
        shown["stale"] = True
    return {
        "metadata": shown or None,
        "serviceProvider": {"certificateNotAfter": details.sp_expiry} if details.sp_expiry else None,
        "samlSPMetadataSecretName": details.sp_metadata or None,
    }


def _deletion_conditions(state: FederationState) -> Sequence[Condition]:
    """Report a disabled provider immediately, because the Keystone controller waits for it before changing pods."""
    if is_released(state.in_effect) or state.deployment_fault or not logins_are_disabled(state):
        return state.stored_conditions
    closed = conditions.false(FEDERATION_OBJECTS_READY, "IdentityProviderDisabled", "nobody can log in any more")
    if state.admin_fault:
        why = f"{state.admin_fault}, so the identity provider cannot be disabled"
        closed = conditions.false(FEDERATION_OBJECTS_READY, "AdminSecretUnavailable", why)
    others = [item for item in state.stored_conditions if item.type != FEDERATION_OBJECTS_READY]
    return [*others, closed]
