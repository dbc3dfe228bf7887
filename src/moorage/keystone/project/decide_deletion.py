"""Choose the next step for a KeystoneProject that is being deleted: end its access first, and never lose its data."""

from typing import Final

from moorage.core.edits import HeldChange, is_forced
from moorage.core.listing import join_limited
from moorage.core.outcome import Outcome, Waiting
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import NO_CREDENTIAL, NO_KEYSTONE
from moorage.runtime.spec import Event, Finalized

from .decide_roles import held_removal, role_step
from .markers import Retention, marked_tags, marker_of
from .members import Standing
from .ownership import own_marker
from .services.decide import POLL
from .state import DeleteProject, Plan, ProjectState, RevokeRole, UpdateProject

DELETING: Final = "Deleting"
NOT_EMPTY: Final = "ProjectNotEmpty"
NOT_INSPECTED: Final = "ServiceNotInspected"
NOT_DISABLED: Final = "ProjectNotDisabled"
_KEEP_IT: Final = "To keep it instead, set spec.deletionPolicy to Retain"
_IF_FORCED: Final = "A force leaves the project enabled, with the roles that users have directly or on its children"


def deletes_project(state: ProjectState) -> bool:
    return state.resource.spec.deletion_policy == "Delete" and not state.is_adopted


def deletion_step(state: ProjectState) -> Plan | Outcome | Finalized:
    if state.unknown is not None:
        return _without_keystone(state, state.unknown)

    if state.failure is None and (changes := retention_changes(state)):
        return UpdateProject(changes)

    roles = role_step(state)
    if isinstance(roles, RevokeRole):
        return roles
    if held := held_deletion(state):
        return Waiting(DELETING, held.message, after=POLL)
    if roles is not None:
        return Waiting(DELETING, f"waiting for its roles to end: {roles.message}", after=roles.after or POLL)

    if state.found is None or not is_closed(state) or not deletes_project(state):  # it stays open only if forced
        return Finalized((*state.events, *_kept(state)))
    if state.failure is not None:
        return Waiting(DELETING, f"{state.failure.message}. {_KEEP_IT}", after=POLL)
    if state.contents is None:
        return Waiting(DELETING, "the project's contents are about to be checked", after=0.0)
    return DeleteProject()


def _without_keystone(state: ProjectState, fault: Fault) -> Waiting | Finalized:
    """Give up if the Keystone is gone, as when its namespace is deleted. An existing cloud outlives its Secret."""
    if held := held_deletion(state):
        return Waiting(DELETING, held.message, after=POLL)
    if fault.reason in (NO_KEYSTONE, NO_CREDENTIAL):
        return Finalized((Event("Warning", "ProjectAbandoned", f"{state.label} is left as it is: {fault.message}"),))
    return Waiting(DELETING, f"waiting for Keystone: {fault.message}", after=POLL / 2)


def retention_changes(state: ProjectState) -> dict[str, object]:
    """Disable a created project. Its tags record in the same write which team's file may enable it again."""
    project = state.found
    if project is None or state.is_adopted:
        return {}

    marker = marker_of(project)
    if marker is None or marker.retention is None:
        retention = Retention.ENABLED if project.enabled else Retention.DISABLED
        team = frozenset(role.digest for role in state.claimant.team)
        marker = own_marker(state.resource, state.claimant, marker)._replace(retention=retention, team=team)

    tags = marked_tags(project, marker)
    changes: dict[str, object] = {} if marker_of(project) == marker else {"tags": tags}
    if project.enabled and not state.enabled_children:
        changes["enabled"] = False
    return changes


def is_closed(state: ProjectState) -> bool:
    """Whether a created project is disabled, and marked as kept."""
    return not (state.enabled_children or retention_changes(state))


def why_children_block(state: ProjectState) -> str:
    return (
        f"{state.label} cannot be disabled while it has the enabled child projects"
        f" {join_limited(state.enabled_children, 3)}. Disable those first"
    )


def held_deletion(state: ProjectState) -> HeldChange | None:
    """Explain why the deletion needs a user's action. Data that is known to exist can never be forced."""
    contents = state.contents
    if contents and contents.data:
        why = f"{state.label} is disabled, and is deleted once it has no {', '.join(contents.data)}. {_KEEP_IT}"
        return HeldChange(NOT_EMPTY, "", why)

    if held := held_removal(state.roles_with(Standing.DECLARED_BY_BACKEND)):
        return held

    metadata = state.resource.metadata
    revision = f"delete-{metadata.uid[:8]}"
    if is_forced(metadata.annotations, revision):
        return None

    if why := _why_not_closed(state):
        return HeldChange(NOT_DISABLED, revision, f"{why}. {_IF_FORCED}")
    if contents and contents.uninspected:
        why = f"{state.label} is disabled, and may have data in {join_limited(contents.uninspected, 4)}. {_KEEP_IT}"
        return HeldChange(NOT_INSPECTED, revision, why)
    return None


def _why_not_closed(state: ProjectState) -> str:
    if state.unknown is not None:
        lacks_credential = state.unknown.reason == NO_CREDENTIAL and state.resource.spec.keystone_ref.is_external
        return f"the access to {state.label} cannot be ended: {state.unknown.message}" if lacks_credential else ""
    if state.enabled_children:
        return why_children_block(state)
    if state.failure is not None and retention_changes(state):
        return f"{state.label} cannot be disabled: {state.failure.message}"
    return ""


def _kept(state: ProjectState) -> tuple[Event, ...]:
    if state.refusal is not None and state.resource.status.project_id:
        return (Event("Warning", "ProjectAbandoned", f"the project is left as it is: {state.refusal.message}"),)
    if state.found is None:
        return ()

    how = "without its declared roles" if state.found.enabled else "disabled"
    return (Event("Normal", "ProjectRetained", f"{state.label} (id {state.found.id}) is kept with its data, {how}"),)
