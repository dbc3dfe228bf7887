"""The parts of a report that all backends have.

Transient failures never turn a True condition False, because a failed lookup does not mean that anything was lost.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.edits import HeldChange
from moorage.core.meta import JsonObject
from moorage.core.outcome import Failed, Outcome, Stalled, Waiting
from moorage.keystone.backend.reconcile.roles.ownership import retention_note
from moorage.keystone.backend.reconcile.rule import RuleResult
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.backend.rollout import identity_gate
from moorage.keystone.backend_settings import causes
from moorage.keystone.backend_settings.compare import advisories
from moorage.keystone.connection.fault import Fault
from moorage.keystone.delivery.records.accepted import record as record_of
from moorage.keystone.delivery.records.proposal import Proposal
from moorage.keystone.types.backend import (
    CHANGE_HELD_BACK,
    CONFIG_PROJECTED,
    DOMAIN_READY,
    FEDERATION_OBJECTS_READY,
    MAPPINGS_READY,
    READY,
    ROLES_READY,
    Adoption,
    Applied,
)
from moorage.runtime.spec import Event, Report

from .decide_config import has_no_conflicts

_CONSEQUENCES: Final = frozenset(
    {
        "WaitingForDeployment",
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


def ready_condition(state: BackendState, required: Sequence[Condition]) -> Condition:
    """Build the Ready condition from the `required` conditions, the first of which must be DomainReady."""
    return _disabled(state, required[0]) or _renamed(state) or conditions.aggregate(required, _causes_first(required))


def for_generation(state: BackendState, outcome: Outcome, found: Sequence[Condition]) -> tuple[Condition, ...]:
    cause = f"{outcome.reason}: {outcome.message}" if isinstance(outcome, Waiting | Failed) else ""
    return conditions.for_generation(found, state.in_effect.metadata.generation, cause)


def config_condition(state: BackendState, result: RuleResult, proof: str, note: str = "") -> Condition:
    """Build the ConfigProjected condition from the result of the configuration rules.

    `proof` describes what shows that an ExternalKeystone uses the settings.
    """
    if result is None:
        message = proof if state.is_external else "every replica runs this backend's configuration"
        return conditions.true(CONFIG_PROJECTED, "ConfigProjected", message + note)
    if state.is_external and not isinstance(result, Outcome):
        return conditions.false(CONFIG_PROJECTED, "WaitingForProjection", f"{DOMAIN_READY} comes first")
    return false_condition(CONFIG_PROJECTED, result)


def first_hold(*results: RuleResult) -> HeldChange | None:
    return next((result.change for result in results if isinstance(result, causes.Holding)), None)


def domain_status(state: BackendState, domain: Condition) -> JsonObject:
    """Record the confirmed domain ID, which is never cleared."""
    if state.found is None or not domain.is_true or state.found.id == state.in_effect.status.domain_id:
        return {}
    return {"domainID": state.found.id}


def adoption_status(record: Adoption | None) -> JsonObject:
    return {"adoption": record.model_dump(mode="json", by_alias=True, exclude_none=True)} if record else {}


def applied_status(record: Applied) -> JsonObject:
    kept = record.model_dump(by_alias=True, exclude_none=True)
    return {"applied": kept if any(kept.values()) else None}


def accepted_status(state: BackendState, *, in_effect: bool) -> JsonObject:
    """Record the settings in effect, from the time when users can first log in."""
    if not in_effect and not state.holds_spec:
        return {}

    record = identity_gate.with_replaced_conditions(record_of(state.in_effect), state.in_effect, state.declared)
    stored = state.in_effect.status.accepted
    if stored and state.held_for(*causes.FAULTS) and record.settings == stored.settings:
        return {}  # so that a force-rollout annotation still applies once the fault is fixed
    if state.mount.outdated:
        record = identity_gate.with_provider_in_effect(record, state.in_effect)
    return {"accepted": record.model_dump(mode="json", by_alias=True, exclude_none=True)}


def approval_status(state: BackendState, status: JsonObject, **proposals: Proposal | None) -> JsonObject:
    """Build the fields that hand settings to the Keystone's controller. `status` has the other fields of this write."""
    stored = state.declared.status.accepted
    accepted = status.get("accepted") or (stored.to_wire() if stored else None)

    ended = {name: None for name in proposals if getattr(state.declared.status, name)}
    return ended | {name: proposal.to_status(accepted) for name, proposal in proposals.items() if proposal}


def conflict_report(state: BackendState, condition_type: str, message: str) -> Report:
    """Forget the objects, so that they stay foreign when their new owner releases them.

    A True DomainReady is kept, because published files would otherwise be withdrawn.
    """
    reason = "OwnedByAnotherBackend"
    found = {item.type: item for item in state.stored_conditions}
    if state.found is None:
        found[DOMAIN_READY] = conditions.false(DOMAIN_READY, "DomainAlreadyExists", message)
    for type_ in (condition_type, READY):
        found[type_] = conditions.false(type_, reason, message)

    forgotten = dict.fromkeys(("applied", "domainConfig", "ownsRoles", "projects"))
    return Report(tuple(found.values()), forgotten, (Event("Warning", reason, message),), checks=())


def first_cause(required: Sequence[Condition]) -> str:
    """Return the reason of the condition that Ready names, or ""."""
    unmet = (item.reason for item in required if not item.is_true)
    return min(unmet, key=lambda reason: reason in _CONSEQUENCES, default="")


def _causes_first(found: Sequence[Condition]) -> Sequence[str]:
    return [item.type for item in sorted(found, key=lambda item: item.reason in _CONSEQUENCES)]


def domain_condition(state: BackendState, result: RuleResult) -> Condition:
    if result is None:
        if state.adopts:
            return conditions.true(DOMAIN_READY, "DomainAdopted", _adopted(state))
        return conditions.true(DOMAIN_READY, "DomainProvisioned", f"domain {state.domain_name!r} exists")
    stored = state.stored(DOMAIN_READY)
    if isinstance(result, Waiting | Failed) and result.keep and stored is not None and stored.is_true:
        return stored
    return false_condition(DOMAIN_READY, result)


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
    """Return a false Ready condition if an adopted domain of an ExternalKeystone was renamed, or else None.

    Logins continue after a rename, except those that name the domain.
    """
    found = state.found
    if not (state.adopts and state.is_external) or found is None or found.name.lower() == state.domain_name.lower():
        return None
    message = (
        f"domain {state.domain_name!r} (id {found.id}) was renamed to {found.name!r}, so rules and logins with the old"
        " name fail. Rename it back, or release this backend and declare one with the new name"
    )
    return conditions.false(READY, "DomainRenamed", message)


def false_condition(type_: str, result: RuleResult) -> Condition:
    """Build a False condition. A plan that was not applied is reported as an API error."""
    if isinstance(result, Waiting | Stalled | Failed):
        return conditions.false(type_, result.reason, result.message)
    return conditions.false(type_, "IdentityAPIError", "the reconcile ended before the domain was ready")


def events_of(
    state: BackendState,
    outcome: Outcome,
    found: Sequence[Condition],
    own: Iterable[Event],
    warnings: Iterable[tuple[str, str]],
) -> tuple[Event, ...]:
    """Return the changes made, and warnings that include failed lookups which no condition shows."""
    events = list(state.events)
    domain = found[0]
    if state.adopts and domain.is_true and state.found is not None and not state.in_effect.status.domain_id:
        events.append(
            Event("Normal", "DomainAdopted", f"attached to domain {state.domain_name!r} (id {state.found.id})")
        )
    events += own

    warnings = (*_warnings(state, outcome, found), *warnings)
    return (*events, *(Event("Warning", reason, message) for reason, message in dict.fromkeys(warnings)))


def role_warnings(state: BackendState) -> list[Event]:
    note = retention_note(state)
    events = [Event("Warning", "RoleRetained", note)] if note else []
    comparison = state.roles.comparison
    if comparison and comparison.user_roles:
        events.append(Event("Warning", "UserRolesFound", comparison.user_roles))
    return events


def _warnings(state: BackendState, outcome: Outcome, found: Sequence[Condition]) -> Iterator[tuple[str, str]]:
    if isinstance(outcome, Stalled | Failed) or (isinstance(outcome, Waiting) and _is_hidden(outcome, found[0])):
        yield outcome.reason, outcome.message
    if found[0].reason == "DomainAlreadyExists":
        yield found[0].reason, found[0].message
    if why := _skipped(state):
        yield "IdentityBackendSkipped", why
    yield from ((item.reason, item.message) for item in found if item.reason == CHANGE_HELD_BACK)
    if keystone := state.keystone:
        known = advisories.warnings(state.in_effect.spec, keystone.name, keystone.image_tag)
        yield from (("KeystoneVulnerable", text) for text in known)
    types = (FEDERATION_OBJECTS_READY, MAPPINGS_READY, ROLES_READY)
    yield from ((item.reason, item.message) for item in found if item.type in types and item.reason in _WARNING_REASONS)


def _skipped(state: BackendState) -> str:
    """Explain why the backend is not projected, if that needs user action."""
    if isinstance(state.desired, Fault):
        return "" if state.desired.pending else state.desired.message
    result = has_no_conflicts(state)
    return result.message if isinstance(result, Waiting) else ""


def _is_hidden(outcome: Waiting, domain: Condition) -> bool:
    """Whether a stored True condition hides a failed lookup. An immediate requeue is not a failure."""
    return outcome.keep and domain.is_true and outcome.after != 0.0


def deletion_report(state: BackendState, outcome: Outcome, stored: Sequence[Condition], status: JsonObject) -> Report:
    """Build the report of a terminating backend, which keeps the stored conditions and shows progress in Ready."""
    events = list(state.events)
    kept = tuple(item for item in stored if item.type != READY)
    if isinstance(outcome, Waiting | Failed):
        ready = conditions.false(READY, outcome.reason, outcome.message)
        if isinstance(outcome, Failed):
            events.append(Event("Warning", outcome.reason, outcome.message))
    else:
        ready = conditions.false(READY, "Deleting", "deletion is under way")

    return Report((*kept, ready), status, tuple(events), checks=())
