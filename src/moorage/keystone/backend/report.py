"""Build a backend's conditions, status fields and events.

Transient failures never turn a True condition False, because a failed lookup does not mean that anything was lost.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange, combined
from moorage.core.meta import JsonObject
from moorage.core.outcome import Failed, Outcome, Stalled, Waiting
from moorage.core.timestamps import format_timestamp
from moorage.keystone.types.backend import (
    CHANGE_HELD_BACK,
    CONFIG_PROJECTED,
    DIRECTORY_REACHABLE,
    DOMAIN_READY,
    FEDERATION_OBJECTS_READY,
    MAPPINGS_READY,
    READY,
    ROLES_READY,
    Applied,
)
from moorage.runtime.clusters.placement import ABANDONED, UNAVAILABLE
from moorage.runtime.spec import Event, Report

from . import advisories
from .adoption.decide import adoption_after
from .adoption.hand_edits import bypassed_edit
from .adoption.owners import declared_provider, owner_conflict
from .adoption.policy import is_released
from .decide import DOMAIN_RULES
from .decide_config import config_rules, has_no_conflicts
from .decide_deletion import logins_are_disabled
from .external import record as config_record
from .external.decide import ANNOUNCEMENT
from .federation.applied import applied_after, released_groups
from .federation.decide import OBJECT_RULES
from .federation.decide_mappings import MAPPING_RULES, nothing_is_foreign
from .health import checks_of
from .holds import causes, identity_gate
from .holds.mapping_gate import held_rules
from .ldap import result as probe_result
from .markers import is_marked_by
from .render import Fault
from .roles import record as role_record
from .roles.decide_directory import DIRECTORY_ROLE_RULES
from .roles.typos import suspected_typo
from .rule import Rule, RuleResult, evaluate
from .state import BackendState

_CONSEQUENCES: Final = frozenset(
    {
        "DomainNotReady",
        "WaitingForConfigProjection",
        "WaitingForMappings",
        "ApplyingMappings",
        "IdentityProviderDisabled",
    }
)
"""Reasons caused by another condition, which Ready lists first."""
_DISABLED: Final = "; it is disabled, and mode Adopt never changes that"
"""Never change this text: `_disabled` finds it in conditions that any release may have stored."""

REASONS: Final = {
    DOMAIN_READY: (
        "DomainProvisioned", "DomainAdopted", "KeystoneNotFound", "WaitingForKeystoneAPI", "AdminSecretUnavailable",
        "DomainNotFound", "DomainAlreadyExists", "IdentityAPIError", "DefaultDomainRefused", "DomainHasUsers",
        "WaitingForDirectory", CHANGE_HELD_BACK,
    ),
    FEDERATION_OBJECTS_READY: (
        "FederationObjectsProvisioned", "NoMappingRules", "IdentityAPIError", "WaitingForConfigProjection",
        "WaitingForMappings", "ForeignFederationObject", "RemoteIDTaken", "DomainNotReady", "IdentityProviderDisabled",
        "AdminSecretUnavailable", "RefusedByKeystone", "Adopting", CHANGE_HELD_BACK, "AdoptedProviderDisabled",
        "IdentityProviderNotFound", "OwnedByAnotherBackend",
    ),
    MAPPINGS_READY: (
        "MappingsApplied", "NoMappingRules", "RoleOrProjectNotFound", "IdentityAPIError", "ApplyingMappings",
        "ForeignFederationObject", "DomainNotReady", "RefusedByKeystone", "Adopting", CHANGE_HELD_BACK,
        "IdentityProviderNotFound", "MappingSchemaUnsupported",
    ),
    CONFIG_PROJECTED: (
        "ConfigProjected", "WaitingForProjection", "WaitingForRollout", CHANGE_HELD_BACK, "ConfigurationIgnored",
        "KeystoneCannotUseDirectory", "ForeignConfiguration", "WaitingForWebServer", "WaitingForKeystoneAPI",
        "IdentityAPIError", "RefusedByKeystone", "Adopting", "OwnedByAnotherBackend",
    ),
    ROLES_READY: (
        "RolesAssigned", "GroupNotFound", "GroupAmbiguous", "RoleOrProjectNotFound", "AssigningRoles",
        "WaitingForDirectory", "WaitingForConfigProjection", "DomainNotReady", "IdentityAPIError",
    ),
    DIRECTORY_REACHABLE: probe_result.REASONS,
    READY: (
        "AllReady", "NotAllReady", "DomainDisabled", "Deleting", "DomainDeleteFailed", "FederationTeardownFailed",
        "DomainRenamed", "OwnedByAnotherBackend", "Adopting", "ReleaseFailed", "RestoreRefused", UNAVAILABLE,
    ),
}  # fmt: skip
"""All reasons by condition type, for the generated reference."""

EVENTS: Final = (
    "DomainCreated", "DomainUpdated", "DomainAdopted", "DomainDisabled", "DomainDeleted", "DomainDeleteFailed",
    "DomainRetained", "WaitingForKeystoneAPI", "AdminSecretUnavailable", "IdentityAPIError", "DomainAlreadyExists",
    "DefaultDomainRefused", "IdentityProviderCreated", "IdentityProviderUpdated", "IdentityProviderEnabled",
    "IdentityProviderDisabled", "MappingCreated", "MappingUpdated", "ProtocolCreated", "ProtocolUpdated",
    "FederationGroupCreated", "FederationGroupReleased", "RolesGranted", "RoleRevoked", "FederationObjectsDeleted",
    "FederationTeardownFailed", "NoMappingRules", "RoleOrProjectNotFound", "ForeignFederationObject", "RemoteIDTaken",
    "MappingCaution", "RefusedByKeystone", "TooManySteps", "IdentityBackendSkipped", "MappingRetained",
    "MappingEditBypassed",
    "DomainLeftDisabled", "DirectoryProbeFailed", CHANGE_HELD_BACK, "KeystoneVulnerable", "OwnedByAnotherBackend",
    "AdoptedProviderDisabled", "IdentityProviderNotFound", "IdentityProviderReleased", "Released", "ReleaseFailed",
    "RoleRetained", "GroupNotFound", "GroupAmbiguous", "WaitingForDirectory", "Deleting", "DomainConfigWritten",
    "DomainConfigDeleted", "DomainFileRetained", "MappingSchemaUnsupported", UNAVAILABLE, ABANDONED,
)  # fmt: skip
"""All event reasons, for the generated reference."""
_WARNING_REASONS: Final = frozenset(
    {
        "NoMappingRules",
        "MappingSchemaUnsupported",
        "RoleOrProjectNotFound",
        "GroupNotFound",
        "GroupAmbiguous",
        "ForeignFederationObject",
        "RemoteIDTaken",
        "AdoptedProviderDisabled",
        "IdentityProviderNotFound",
        "RefusedByKeystone",
        "IdentityAPIError",
    }
)
"""Reasons of the conditions for federation and roles that also emit a warning event."""


def report(state: BackendState, outcome: Outcome) -> Report:
    if state.terminating:
        return _deletion_report(state, outcome)
    if conflict := owner_conflict(state):
        return _conflict_report(state, conflict)

    domain = _domain(state)
    federated = _federated(state, domain)
    config = _config(state)
    required = (domain, *federated, config, *_directory_roles(state, domain))
    ready = _disabled(state, domain) or _renamed(state) or conditions.aggregate(required, _causes_first(required))
    if ready.is_true and state.directory is not None and state.directory.status == "False":
        ready = replace(ready, message=f"configured, but the directory probe fails: {state.directory.message}")

    cause = f"{outcome.reason}: {outcome.message}" if isinstance(outcome, Waiting | Failed) else ""
    found = conditions.for_generation((*required, ready, *_directory(state)), state.served.metadata.generation, cause)
    status = {**_status(state, domain), **_details(state), **_applied(state), **_rejection(state)}
    status |= _accepted(state, found) | _domain_config(state, outcome) | _adoption(state)
    return Report(found, status, _events(state, outcome, found), checks=checks_of(state), held=_held(state, found))


def _held(state: BackendState, found: Sequence[Condition]) -> HeldChange | None:
    """Held rules, schemas and removals come last, because they delay nothing else."""
    return combined((_held_settings(state, found), held_rules(state), _held_schema(state), suspected_typo(state)))


def _held_settings(state: BackendState, found: Sequence[Condition]) -> HeldChange | None:
    """Return the hold behind the first condition that has one."""
    rules = {DOMAIN_READY: DOMAIN_RULES, FEDERATION_OBJECTS_READY: OBJECT_RULES, CONFIG_PROJECTED: config_rules(state)}
    for condition in found:
        if condition.is_true or condition.type not in rules:
            continue
        if condition.type == FEDERATION_OBJECTS_READY and condition.reason != CHANGE_HELD_BACK:
            continue  # its rules do not apply until the domain is ready

        result = evaluate(rules[condition.type], state)
        if isinstance(result, causes.Holding):
            return result.change

    return None


def _held_schema(state: BackendState) -> HeldChange | None:
    if state.objects is None:
        return causes.stored_hold(state.served, causes.REMOVES_ASSIGNMENTS)
    obstacle = state.objects.schema_obstacle
    return obstacle if isinstance(obstacle, HeldChange) else None


def _conflict_report(state: BackendState, message: str) -> Report:
    """Forget the objects, so that they stay foreign when their new owner releases them.

    A True DomainReady is kept, because published files would otherwise be withdrawn.
    """
    reason = "OwnedByAnotherBackend"
    found = {item.type: item for item in state.stored_conditions}
    if state.found is None:
        found[DOMAIN_READY] = conditions.false(DOMAIN_READY, "DomainAlreadyExists", message)
    for type_ in (CONFIG_PROJECTED if state.desired_objects is None else FEDERATION_OBJECTS_READY, READY):
        found[type_] = conditions.false(type_, reason, message)
    return Report(
        tuple(found.values()), {"applied": None, "domainConfig": None}, (Event("Warning", reason, message),), checks=()
    )


def _adoption(state: BackendState) -> JsonObject:
    record = adoption_after(state)
    return {"adoption": record.model_dump(mode="json", by_alias=True, exclude_none=True)} if record else {}


def _accepted(state: BackendState, found: Sequence[Condition]) -> JsonObject:
    """Record the settings in effect, from the time when users can first log in.

    LDAP settings take effect when they are mounted. Mapping rules and roles take effect at once.
    """
    if state.desired_objects is None:
        in_effect = state.mount.current or (
            state.external is not None and config_record.is_current(state, state.external)
        )
    else:
        enabled = any(item.type == FEDERATION_OBJECTS_READY and item.is_true for item in found)
        adopted = bool(state.served.status.adoption) and is_marked_by(declared_provider(state), state.served)
        in_effect = enabled or adopted or state.served.status.accepted is not None
    if not in_effect and not state.holds_spec:
        return {}

    record = identity_gate.record(state.served)
    stored = state.served.status.accepted
    if stored and state.held_for(*causes.FAULTS) and record.settings == stored.settings:
        return {}  # so that a force-rollout annotation still applies once the fault is fixed
    if state.mount.outdated:
        record = identity_gate.with_served_provider(record, state.served)
    return {"accepted": record.model_dump(mode="json", by_alias=True, exclude_none=True)}


def _domain_config(state: BackendState, outcome: Outcome) -> JsonObject:
    """Update `status.domainConfig`, unless the ExternalKeystone was not queried."""
    if state.external is None:
        return {}
    after = config_record.record_after(state, state.external, announce=outcome is ANNOUNCEMENT)
    return {"domainConfig": after.model_dump(by_alias=True, exclude_none=True) or None}


def _rejection(state: BackendState) -> JsonObject:
    if state.rejection is not None:
        return {"directoryRejection": state.rejection.model_dump(by_alias=True, exclude_none=True)}
    return {"directoryRejection": None} if state.served.status.directory_rejection else {}


def _causes_first(found: Sequence[Condition]) -> Sequence[str]:
    return [item.type for item in sorted(found, key=lambda item: item.reason in _CONSEQUENCES)]


def _domain(state: BackendState) -> Condition:
    result = evaluate(DOMAIN_RULES, state)
    if result is None:
        if state.adopts:
            return conditions.true(DOMAIN_READY, "DomainAdopted", _adopted(state))
        return conditions.true(DOMAIN_READY, "DomainProvisioned", f"domain {state.domain_name!r} exists")
    stored = state.stored(DOMAIN_READY)
    if isinstance(result, Waiting | Failed) and result.keep and stored is not None and stored.is_true:
        return stored
    return _false(DOMAIN_READY, result)


def _adopted(state: BackendState) -> str:
    disabled = state.found is not None and not state.found.enabled
    note = _DISABLED if disabled else ""
    return f"domain {state.domain_name!r} exists{note}"


def _disabled(state: BackendState, domain: Condition) -> Condition | None:
    """Report a disabled adopted domain in Ready only. DomainReady stays True, so that nothing is removed."""
    if not domain.message.endswith(_DISABLED):
        return None
    fix = f"openstack domain set --enable {state.domain_name}"
    return conditions.false(READY, "DomainDisabled", f"{domain.message}. To allow logins: {fix}")


def _renamed(state: BackendState) -> Condition | None:
    """Logins continue, except those that name the domain."""
    found = state.found
    if not (state.adopts and state.is_external) or found is None or found.name.lower() == state.domain_name.lower():
        return None
    message = (
        f"domain {state.domain_name!r} (id {found.id}) was renamed to {found.name!r}, so rules and logins with the old"
        " name fail. Rename it back, or release this backend and declare one with the new name"
    )
    return conditions.false(READY, "DomainRenamed", message)


def _config(state: BackendState) -> Condition:
    result = evaluate(config_rules(state), state)
    if result is None:
        return conditions.true(CONFIG_PROJECTED, "ConfigProjected", _proof(state) + _stale(state))
    if state.is_external and not isinstance(result, Outcome):
        return conditions.false(CONFIG_PROJECTED, "WaitingForProjection", f"{DOMAIN_READY} comes first")
    return _false(CONFIG_PROJECTED, result)


def _proof(state: BackendState) -> str:
    if not state.is_external:
        return "every replica runs this backend's configuration"
    if state.desired_objects is not None:
        return "the cloud's web server redirects logins to the provider; it does not show which files it loaded"
    from_files = state.keystone is not None and state.keystone.domain_config == "Files"
    return "Keystone finds a directory user" + (
        f"; it does not show which {state.file} it loaded" if from_files else ""
    )


def _stale(state: BackendState) -> str:
    """Mention stale metadata, as an early warning that the provider is not responding."""
    document = state.details.document
    return f", with the last good metadata of its provider: {document.why}" if document and document.stale else ""


# --- FederationObjectsReady, MappingsReady


def _federated(state: BackendState, domain: Condition) -> tuple[Condition, ...]:
    """Build the federation conditions. Stored ones are kept unless the domain is known not to be ready."""
    if state.desired_objects is None:
        return ()
    result = evaluate(DOMAIN_RULES, state)
    if result is not None or state.objects is None:
        return tuple(
            _without_lookup(state, type_, domain, result) for type_ in (FEDERATION_OBJECTS_READY, MAPPINGS_READY)
        )
    objects = _condition(
        state, FEDERATION_OBJECTS_READY, OBJECT_RULES, ("FederationObjectsProvisioned", _objects_message(state))
    )
    mappings = _condition(state, MAPPINGS_READY, MAPPING_RULES, ("MappingsApplied", _mappings_message(state)))
    return objects, _cautioned(state, _of_applied_generation(state, mappings))


def _of_applied_generation(state: BackendState, mappings: Condition) -> Condition:
    """While the declared rules are held back, MappingsReady describes those of an earlier generation."""
    stored = state.stored(MAPPINGS_READY)
    if mappings.reason == CHANGE_HELD_BACK:
        return mappings

    held = state.held_for(*causes.EDITS) or state.holds_rules
    return replace(mappings, observed_generation=stored.observed_generation) if held and stored else mappings


def _without_lookup(state: BackendState, type_: str, domain: Condition, result: RuleResult) -> Condition:
    stored = state.stored(type_)
    transient = result is None or (isinstance(result, Waiting | Failed) and result.keep)
    if transient and stored is not None:
        return stored
    return conditions.false(type_, "DomainNotReady", f"{DOMAIN_READY}: {domain.reason}")


def _condition(state: BackendState, type_: str, rules: Sequence[Rule], good: tuple[str, str]) -> Condition:
    result = evaluate(rules, state)
    if result is None:
        return conditions.true(type_, *good)
    stored = state.stored(type_)
    if isinstance(result, Waiting | Failed) and result.keep and stored is not None and stored.is_true:
        return stored
    return _false(type_, result)


def _cautioned(state: BackendState, mappings: Condition) -> Condition:
    """Append warnings about rules that Keystone accepted but that will not work."""
    cautions = list(filter(None, (bypassed_edit(state), *state.details.cautions)))
    if not cautions or not mappings.is_true:
        return mappings
    detail = "; ".join(cautions[:3])
    return replace(mappings, message=f"{mappings.message}. Caution: {detail}")


def _objects_message(state: BackendState) -> str:
    desired = state.desired_objects
    return f"users log in through identity provider {desired.provider}, protocol {desired.protocol}" if desired else ""


def _mappings_message(state: BackendState) -> str:
    desired = state.desired_objects
    if desired is None:
        return ""

    counts = f"{len(desired.rules)} rules, {len(desired.groups)} groups, {len(state.assignments)} role assignments"
    return f"{counts} are applied{role_record.preexisting_note(_applied_record(state).groups)}"


# --- RolesReady


def _directory_roles(state: BackendState, domain: Condition) -> tuple[Condition, ...]:
    """Only an LDAP backend that declares groups, or has yet to revoke their roles, has this condition."""
    if state.group_lookup is None or not (state.served.spec.groups or role_record.assigned(state)):
        return ()

    blocker = evaluate(DOMAIN_RULES, state)
    result = blocker or evaluate(DIRECTORY_ROLE_RULES, state)
    if result is None:
        counts = f"{len(state.assignments)} role assignments of {len(state.roles.groups)} groups"
        note = role_record.preexisting_note(_applied_record(state).groups)
        return (conditions.true(ROLES_READY, "RolesAssigned", f"{counts} are applied{note}"),)

    stored = state.stored(ROLES_READY)
    is_transient = isinstance(result, Waiting | Failed) and result.keep
    if is_transient and stored and stored.is_true and not stored.predates(state.served.metadata.generation):
        return (stored,)
    if blocker is not None:
        return (
            conditions.false(ROLES_READY, "DomainNotReady", f"{DOMAIN_READY}: {_false(domain.type, blocker).reason}"),
        )
    if not isinstance(result, Outcome):  # the configuration's step came first, and ended the reconcile
        return (conditions.false(ROLES_READY, "AssigningRoles", "roles are about to be revoked"),)
    return (_false(ROLES_READY, result),)


def _false(type_: str, result: RuleResult) -> Condition:
    """Build a False condition. A plan that was not applied is reported as an API error."""
    if isinstance(result, Waiting | Stalled | Failed):
        return conditions.false(type_, result.reason, result.message)
    return conditions.false(type_, "IdentityAPIError", "the reconcile ended before the domain was ready")


def _directory(state: BackendState) -> tuple[Condition, ...]:
    found = state.directory
    return (Condition(DIRECTORY_REACHABLE, found.status, found.reason, found.message),) if found else ()


def _status(state: BackendState, domain: Condition) -> JsonObject:
    """Record the confirmed domain ID, which is never cleared. A renewal is counted in the same write."""
    status = state.served.status
    if state.found is None or state.lost or not domain.is_true:
        return {"domainLost": True} if state.lost else {}
    if state.renewed:
        return {"domainID": state.found.id, "domainLost": None, "domainRenewals": (status.domain_renewals or 0) + 1}
    return {} if state.found.id == status.domain_id else {"domainID": state.found.id}


def _details(state: BackendState) -> JsonObject:
    """Report metadata and certificate details. None removes a field."""
    if state.desired_objects is None:
        return {}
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


def _applied(state: BackendState) -> JsonObject:
    """Update `status.applied`, unless there is nothing to record or a federated backend's Keystone was not queried."""
    if state.objects is None and state.group_lookup is None:
        return {}

    kept = _applied_record(state).model_dump(by_alias=True, exclude_none=True)
    return {"applied": kept if any(kept.values()) else None}


def _applied_record(state: BackendState) -> Applied:
    if state.desired_objects is None or state.objects is None:
        return Applied(groups=role_record.groups_after(state, creating=True))

    settled = evaluate(DOMAIN_RULES, state) is None
    creating = (
        settled and bool(state.desired_objects.rules) and not nothing_is_foreign(state) and not state.objects.taken_by
    )
    return applied_after(state, creating=creating)


# --- events


def _events(state: BackendState, outcome: Outcome, found: Sequence[Condition]) -> tuple[Event, ...]:
    """Return the changes made, and warnings that include failed lookups which no condition shows."""
    events = list(state.events)
    domain = found[0]
    if state.adopts and domain.is_true and state.found is not None and not state.served.status.domain_id:
        events.append(
            Event("Normal", "DomainAdopted", f"attached to domain {state.domain_name!r} (id {state.found.id})")
        )
    events += [Event("Normal", "FederationGroupReleased", _released(name)) for name in released_groups(state)]
    if state.objects is not None or state.group_lookup is not None:
        events += [Event("Warning", "RoleRetained", _retained(entry)) for entry in role_record.retained(state)]
    warnings = _warnings(state, outcome, found)
    return (*events, *(Event("Warning", reason, message) for reason, message in dict.fromkeys(warnings)))


def _released(name: str) -> str:
    return f"group {name!r} is no longer declared; it stays in Keystone, without role assignments of this backend"


def _retained(entry: role_record.Entry) -> str:
    return f"{entry} stays, because this backend did not assign it; to revoke it, use `openstack role remove`"


def _warnings(state: BackendState, outcome: Outcome, found: Sequence[Condition]) -> Iterator[tuple[str, str]]:
    if isinstance(outcome, Stalled | Failed) or (isinstance(outcome, Waiting) and _is_hidden(outcome, found[0])):
        yield outcome.reason, outcome.message
    if found[0].reason == "DomainAlreadyExists":
        yield found[0].reason, found[0].message
    if why := _skipped(state):
        yield "IdentityBackendSkipped", why
    if state.directory is not None and state.directory.status == "False":
        yield "DirectoryProbeFailed", f"{state.directory.reason}: {state.directory.message}"
    yield from ((item.reason, item.message) for item in found if item.reason == CHANGE_HELD_BACK)
    if keystone := state.keystone:
        known = advisories.warnings(state.served.spec, keystone.name, keystone.image_tag)
        yield from (("KeystoneVulnerable", text) for text in known)
    types = (FEDERATION_OBJECTS_READY, MAPPINGS_READY, ROLES_READY)
    yield from ((item.reason, item.message) for item in found if item.type in types and item.reason in _WARNING_REASONS)
    yield from (("MappingCaution", caution) for caution in state.details.cautions)
    if warning := bypassed_edit(state):
        yield "MappingEditBypassed", warning


def _skipped(state: BackendState) -> str:
    """Explain why the backend is not projected, if that needs user action."""
    if isinstance(state.desired, Fault):
        return "" if state.desired.pending else state.desired.message
    result = has_no_conflicts(state)
    return result.message if isinstance(result, Waiting) else ""


def _is_hidden(outcome: Waiting, domain: Condition) -> bool:
    """Whether a stored True condition hides a failed lookup. An immediate requeue is not a failure."""
    return outcome.keep and domain.is_true and outcome.after != 0.0


def _deletion_report(state: BackendState, outcome: Outcome) -> Report:
    """During deletion, keep the stored conditions and report progress in Ready."""
    events = list(state.events)
    kept = tuple(item for item in _deletion_conditions(state) if item.type != READY)
    if isinstance(outcome, Waiting | Failed):
        ready = conditions.false(READY, outcome.reason, outcome.message)
        if isinstance(outcome, Failed):
            events.append(Event("Warning", outcome.reason, outcome.message))
    else:
        ready = conditions.false(READY, "Deleting", "deletion is under way")

    status = _applied(state) | _domain_config(state, outcome) | _adoption(state)
    return Report((*kept, ready), status, tuple(events), checks=())


def _deletion_conditions(state: BackendState) -> Sequence[Condition]:
    """Report a disabled provider immediately, because the Keystone controller waits for it before changing pods."""
    if state.desired_objects is None or is_released(state.served) or not logins_are_disabled(state):
        return state.stored_conditions
    closed = conditions.false(FEDERATION_OBJECTS_READY, "IdentityProviderDisabled", "nobody can log in any more")
    if state.admin_fault:
        why = f"{state.admin_fault}, so the identity provider cannot be disabled"
        closed = conditions.false(FEDERATION_OBJECTS_READY, "AdminSecretUnavailable", why)
    others = [item for item in state.stored_conditions if item.type != FEDERATION_OBJECTS_READY]
    return [*others, closed]
