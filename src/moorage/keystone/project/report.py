"""Build a project's conditions, status fields and events."""

from collections.abc import Iterator, Sequence
from typing import Final

from moorage.core import conditions
from moorage.core.conditions import Condition
from moorage.core.health import Check, Result
from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.core.outcome import Done, Failed, Outcome, Stalled, Waiting
from moorage.keystone.backend_settings.causes import REVOKES_ROLES
from moorage.keystone.roles.project_roles import OTHER_INSTALLATION, REQUEST_FAILED, UNDECIDED, WAITING_FOR_BACKEND
from moorage.keystone.types.backend import READY, ROLES_READY
from moorage.keystone.types.project import (
    PROJECT_READY,
    QUOTAS_READY,
    VOLUME_TYPES_READY,
    Allowance,
    Applied,
    DirectRole,
)
from moorage.openstack.identity.names import folded
from moorage.runtime.clusters.placement import ABANDONED, UNAVAILABLE
from moorage.runtime.spec import Event, Report

from .decide import RECORDING, RuleResult, project_step, service_steps
from .decide_deletion import DELETING
from .decide_roles import ASSIGNING, NOT_COMPARED, role_step
from .holds import CLASS_TAKES_AWAY, NOT_DISABLED, ROLE_WITHHELD, STILL_DECLARED, UNDECLARED_ROLE, held_change
from .markers import marker_of
from .members import members_after
from .membership.state import NAMED_ROLES, digest_of
from .services.classes import ABOVE_CLASS, CLASS_REFUSED
from .services.decide import declared_keys, managed_keys, managed_types
from .state import BACKEND_NOT_FOUND, PARENT_NOT_FOUND, ProjectState

_OF_ALLOWANCE: Final = ("quotas", "volume_types", "allowance")
_NO_PROJECT: Final = "ProjectNotReady"
_OF_SERVICES: Final = (_NO_PROJECT, RECORDING.reason, "IdentityAPIError", "ServiceNotInCatalog", "ServiceUnavailable")
_PROGRESS: Final = (
    _NO_PROJECT,
    RECORDING.reason,
    WAITING_FOR_BACKEND,
    "WaitingForProject",
    *UNDECIDED,
    "DomainNotFound",
    PARENT_NOT_FOUND,
    ASSIGNING.reason,
)
"""Reasons that occur while a whole folder is applied, and therefore emit no warning."""
_WITHOUT_ACCESS: Final = (
    BACKEND_NOT_FOUND, "GroupNotFound", "GroupAmbiguous", "GroupNotMapped", "RoleNotFound", "RoleRefused",
    "TooManyAssignments", "UserNotFound", "UserAmbiguous", "GroupHasBackend",
)  # fmt: skip
"""Reasons why a declared member lacks their role until somebody acts."""
ROLES_NOT_IN_FILE: Final = "RolesNotInFile"

REASONS: Final = {
    PROJECT_READY: (
        "ProjectProvisioned", "ProjectAdopted", *UNDECIDED, "DomainNotFound", "ProjectNotFound", "ProjectAlreadyExists",
        "OwnedByAnotherResource", OTHER_INSTALLATION, "ProjectProtected", "NameTaken", NOT_DISABLED, "ProjectDisabled",
        "WriteFailed", RECORDING.reason, PARENT_NOT_FOUND, "ParentRefused", "ParentDisabled", "ParentDiffers",
        "TooManyTags",
    ),
    ROLES_READY: (
        "RolesAssigned", _NO_PROJECT, WAITING_FOR_BACKEND, "WaitingForProject", *_WITHOUT_ACCESS, REQUEST_FAILED,
        STILL_DECLARED, ASSIGNING.reason, NOT_COMPARED, ROLE_WITHHELD, UNDECLARED_ROLE, REVOKES_ROLES,
    ),
    QUOTAS_READY: (
        "QuotasApplied", *_OF_SERVICES, "QuotaKeyUnknown", "QuotaBelowUsage", "QuotaNotApplied",
        "QuotaLineRemoved", CLASS_REFUSED, ABOVE_CLASS, CLASS_TAKES_AWAY,
    ),
    VOLUME_TYPES_READY: ("VolumeTypesGranted", *_OF_SERVICES, "VolumeTypeNotFound"),
    READY: ("AllReady", "NotAllReady", DELETING, UNAVAILABLE),
}  # fmt: skip
"""All reasons by condition type, for the generated reference."""

_PROBLEMS: Final = tuple(
    dict.fromkeys(
        reason
        for type_, (_, *reasons) in REASONS.items()
        for reason in reasons
        if type_ != READY and reason not in (*_PROGRESS, "ProjectAdopted", "ServiceNotInCatalog")
    )
)
EVENTS: Final = (
    "ProjectCreated", "ProjectUpdated", "ProjectReplaced", "ProjectReclaimed", "ProjectRetained", "ProjectDeleted",
    "ProjectAbandoned", "RolesGranted", "RoleRevoked", ROLES_NOT_IN_FILE, "QuotaChanged", "VolumeTypeGranted",
    "VolumeTypeRevoked", *_PROBLEMS, UNAVAILABLE, ABANDONED,
)  # fmt: skip
"""All event reasons, for the generated reference."""


def report(state: ProjectState, outcome: Outcome) -> Report:
    if state.terminating:
        return _deletion_report(state, outcome)

    required = tuple(_conditions(state))
    ready = conditions.aggregate(required, [item.type for item in required])
    warnings = (Event("Warning", item.reason, item.message) for item in required if item.reason in _PROBLEMS)
    held = held_change(state)
    known = _known_roles_note(state)
    events = (*state.events, *warnings, *([Event("Normal", ROLES_NOT_IN_FILE, known)] if known else ()))
    return Report(
        (*required, ready), _status(state) | state.expiries.status, events, checks=tuple(_checks(state)), held=held
    )


def _conditions(state: ProjectState) -> Iterator[Condition]:
    resource = state.resource
    how = ("ProjectAdopted", "is adopted") if state.is_adopted else ("ProjectProvisioned", "exists")
    suspension = ", and is suspended" if resource.spec.enabled is False else ""
    project = _condition(state, PROJECT_READY, project_step(state), how[0], f"{state.label} {how[1]}{suspension}")
    yield project

    # Without the project, the other conditions can only repeat that cause.
    blocker = None
    if state.found is None:
        blocker = Waiting(_NO_PROJECT, f"{PROJECT_READY}: {project.reason}", keep=project.is_true)

    roles = role_step(state)
    known = _known_roles_note(state)
    if _backends(state) or state.tracked or state.direct_entries or state.expiries.dated or roles or known:
        count = sum(len(group.roles) for group in state.groups) + len(state.direct_entries)
        dates = join_limited([*map(state.expiries.describe, state.expiries.dated)], NAMED_ROLES, ". ")
        message = ". ".join(filter(None, (f"{count} role assignments are applied", dates, known)))
        yield _condition(state, ROLES_READY, roles if project.is_true else blocker or roles, "RolesAssigned", message)

    quotas, types = service_steps(state)
    if managed_keys(resource, state.services) or state.classed.refusal or state.classed.name:
        of_class = f", within class {state.classed.name!r}" if state.classed.name else ""
        message = f"{len(declared_keys(resource))} limits are applied{of_class}"
        yield _condition(state, QUOTAS_READY, blocker or quotas, "QuotasApplied", message)
    if managed_types(resource, state.services):
        message = f"the project can use {len(resource.spec.volume_types or ())} volume types"
        yield _condition(state, VOLUME_TYPES_READY, blocker or types, "VolumeTypesGranted", message)


def _condition(state: ProjectState, type_: str, result: RuleResult, reason: str, message: str) -> Condition:
    """A transient failure keeps what was found about the same generation, because it shows no loss.

    A command's result is only about this run, so it keeps nothing that it could not check.
    """
    if result is None:
        return conditions.true(type_, reason, message)
    if not isinstance(result, Waiting | Stalled | Failed):
        return conditions.false(type_, RECORDING.reason, "the reconcile ended before its last step")

    stored = conditions.find(state.stored_conditions, type_)
    is_current = stored is not None and not stored.predates(state.resource.metadata.generation)
    is_transient = isinstance(result, Waiting) and result.keep and (result is RECORDING or not state.is_command)
    if stored and is_current and is_transient and (stored.is_true or result is RECORDING):
        return stored
    return conditions.false(type_, result.reason, result.message)


def _known_roles_note(state: ProjectState) -> str:
    membership = state.membership
    known = [item for item in membership.remaining if digest_of(item.grant) in membership.known] if membership else []
    return f"No file gives these earlier roles, which stay: {join_limited(known, NAMED_ROLES)}" if known else ""


def _backends(state: ProjectState) -> list[str]:
    return [report.backend for report in state.roles if report.has_entries or report.obstacle]


def _status(state: ProjectState) -> JsonObject:
    resource = state.resource
    applied = Applied(
        groups=state.groups or None,
        backends=tuple(_backends(state)) or None,
        members=members_after(state.tracked) or None,
        direct_roles=_direct_roles(state),
        known_roles=_known_roles(state),
        owns_roles=_owns_roles(state) or None,
        tags=_managed_tags(state) or None,
        quotas=tuple(sorted(managed_keys(resource, state.services))) or None,
        volume_types=tuple(sorted(managed_types(resource, state.services))) or None,
        allowance=state.classed.allowance if state.classed.allowance != Allowance() else None,
    )
    if state.keeps_allowance:
        applied = applied.model_copy(update={name: getattr(resource.applied, name) for name in _OF_ALLOWANCE})

    status: JsonObject = {"applied": applied.to_wire() or None}
    if state.found is not None:
        marker = marker_of(state.found)
        installation = marker.installation if marker else None
        return status | {"projectID": state.found.id, "adopted": state.is_adopted or None, "installation": installation}
    if state.refusal is not None:
        return {"applied": None, "projectID": None, "adopted": None, "installation": None}
    if resource.status.project_id:
        return status

    is_new = resource.applied.is_new or project_step(state) is RECORDING
    return {"applied": Applied(is_new=True).to_wire() if is_new else None}


def _direct_roles(state: ProjectState) -> tuple[DirectRole, ...] | None:
    if state.membership:
        return tuple(item.record for item in state.membership.direct.members) or None

    is_gone = state.found is None and state.unknown is None and state.terminating
    return None if is_gone else state.direct_records or None


def _known_roles(state: ProjectState) -> tuple[str, ...] | None:
    """A role that is gone is forgotten, so that it is drift if it returns."""
    membership = state.membership
    if membership is None or membership.others is None:
        return () if state.was_created else state.resource.applied.known_roles
    return tuple(sorted(membership.known.intersection(map(digest_of, membership.direct.existing))))


def _owns_roles(state: ProjectState) -> bool:
    if state.membership:
        return state.membership.owns_all
    return state.claims_all_roles and bool(state.resource.applied.owns_roles)


def _managed_tags(state: ProjectState) -> tuple[str, ...]:
    """A removed tag stays recorded until the project no longer has it."""
    recorded = state.resource.applied.tags or ()
    if state.found is not None:
        present = set(map(folded, state.found.tags))
        recorded = tuple(tag for tag in recorded if folded(tag) in present)
    return tuple(sorted({*recorded, *(state.resource.spec.tags or ())}))


def _checks(state: ProjectState) -> Iterator[Check]:
    result = project_step(state)
    if isinstance(result, Waiting) and state.unknown is not None:
        yield Check("Project", Result.UNTESTABLE, result.reason, result.message)
    elif state.found is None:
        return
    elif state.found.enabled:
        yield Check("Project", Result.PASSED, "ProjectEnabled", "Keystone has the project, and it is enabled")
    elif state.resource.spec.enabled is False:
        yield Check("Project", Result.UNTESTABLE, "ProjectSuspended", "spec.enabled is false, so nobody can log in")
    else:
        yield Check("Project", Result.FAILED, "ProjectDisabled", "the project is disabled, so nobody can log in")

    if state.found is not None:
        yield _role_check(state)

    for name, step in zip(("Quotas", "VolumeTypes"), service_steps(state), strict=True):
        if isinstance(step, Waiting) and step.keep and step is not RECORDING:
            yield Check(name, Result.UNTESTABLE, step.reason, step.message)


def _role_check(state: ProjectState) -> Check:
    obstacles = [report.obstacle for report in state.roles if report.obstacle]
    members = state.membership.direct.members if state.membership else ()
    obstacles += (Waiting(*item.obstacle) for item in members if item.obstacle)
    if missing := next((item for item in obstacles if item.reason in _WITHOUT_ACCESS), None):
        return Check("Roles", Result.FAILED, missing.reason, missing.message)

    if state.direct_entries and isinstance(step := role_step(state), Waiting):
        obstacles.append(step)
    if obstacles:
        return Check("Roles", Result.UNTESTABLE, obstacles[0].reason, obstacles[0].message)

    if failing := next((report for report in state.roles if report.login_fault), None):
        why = f"backend {failing.backend} reports {failing.login_fault}, so its users may be unable to log in"
        return Check("Roles", Result.UNTESTABLE, "BackendFailing", why)
    if not (state.groups or state.direct_entries):
        return Check("Roles", Result.UNTESTABLE, "NoRoles", "the file gives nobody a role")
    return Check("Roles", Result.PASSED, "RolesAssigned", "its members have their roles")


def _deletion_report(state: ProjectState, outcome: Outcome) -> Report:
    message = "deletion is under way" if isinstance(outcome, Done) else outcome.message
    kept: Sequence[Condition] = [item for item in state.stored_conditions if item.type != READY]
    ready = conditions.false(READY, DELETING, message)

    # The members now stand for the file's last entries, so a role that was left to a backend is not found again.
    applied = state.resource.applied.model_copy(
        update={"groups": None, "members": members_after(state.tracked) or None, "direct_roles": _direct_roles(state)}
    )
    status = {"applied": applied.to_wire() or None}
    return Report((*kept, ready), status, state.events, checks=(), held=held_change(state))
