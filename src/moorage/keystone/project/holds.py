"""Every reason for which a KeystoneProject holds back its deletion, or the removal of a role."""

from typing import Final

from moorage.core import holds
from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.listing import join_limited
from moorage.keystone.connection.reference import NO_CREDENTIAL

from .members import Standing
from .retention import retention_changes, why_children_block
from .state import ProjectState

NOT_EMPTY: Final = "ProjectNotEmpty"
NOT_INSPECTED: Final = "ServiceNotInspected"
NOT_DISABLED: Final = "ProjectNotDisabled"
STILL_DECLARED: Final = "RoleStillDeclared"
KEEP_IT: Final = "To keep it instead, set spec.deletionPolicy to Retain"
_IF_FORCED: Final = "A force leaves the project enabled, with the roles that users have directly or on its children"


def project_has_data(state: ProjectState) -> HeldChange | None:
    if not state.contents or not state.contents.data:
        return None

    why = f"{state.label} is disabled, and is deleted once it has no {', '.join(state.contents.data)}. {KEEP_IT}"
    return HeldChange(NOT_EMPTY, "", why)


def backend_declares_removed_role(state: ProjectState) -> HeldChange | None:
    """Report the roles that a backend still gives. A force accepts that they have moved there."""
    remaining = state.roles_with(Standing.DECLARED_BY_BACKEND)
    if not remaining:
        return None

    revision = f"moved-{json_digest([item.role for item in remaining])[:8]}"
    lines = join_limited([f"{item.role} in {item.line}" for item in remaining], 3)
    message = (
        f"the access has not ended, because a backend also declares {lines}. Remove it there too."
        " If this change is forced, the group keeps that role"
    )
    return HeldChange(STILL_DECLARED, revision, message)


def project_cannot_be_disabled(state: ProjectState) -> HeldChange | None:
    why = _why_not_closed(state) if state.terminating else ""
    return HeldChange(NOT_DISABLED, _deletion_revision(state), f"{why}. {_IF_FORCED}") if why else None


def service_cannot_be_inspected(state: ProjectState) -> HeldChange | None:
    if not state.contents or not state.contents.uninspected:
        return None

    why = f"{state.label} is disabled, and may have data in {join_limited(state.contents.uninspected, 4)}. {KEEP_IT}"
    return HeldChange(NOT_INSPECTED, _deletion_revision(state), why)


CHECKS: Final[holds.Checks[ProjectState]] = (
    project_has_data,  # first, because known data can never be forced
    backend_declares_removed_role,
    # One force covers both of these, so the access is reported before the data that may not exist.
    project_cannot_be_disabled,
    service_cannot_be_inspected,
)


def held_change(state: ProjectState) -> HeldChange | None:
    return holds.first_hold(CHECKS, state, state.resource.metadata.annotations)


def _deletion_revision(state: ProjectState) -> str:
    return f"delete-{state.resource.metadata.uid[:8]}"


def _why_not_closed(state: ProjectState) -> str:
    if state.unknown is not None:
        lacks_credential = state.unknown.reason == NO_CREDENTIAL and state.resource.spec.keystone_ref.is_external
        return f"the access to {state.label} cannot be ended: {state.unknown.message}" if lacks_credential else ""
    if state.enabled_children:
        return why_children_block(state)
    if state.failure is not None and retention_changes(state):
        return f"{state.label} cannot be disabled: {state.failure.message}"
    return ""
