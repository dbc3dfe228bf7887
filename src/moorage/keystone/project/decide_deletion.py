"""Choose the next step for a KeystoneProject that is being deleted: end its access first, and never lose its data."""

from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Outcome, Waiting
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import NO_CREDENTIAL, NO_KEYSTONE
from moorage.runtime.spec import Event, Finalized

from .decide_roles import role_step
from .holds import KEEP_IT, held_change
from .membership.state import NAMED_ROLES, WriteRoles
from .retention import is_closed, retention_changes
from .services.decide import POLL
from .state import DeleteProject, Plan, ProjectState, RevokeRole, UpdateProject

DELETING: Final = "Deleting"


def deletes_project(state: ProjectState) -> bool:
    return state.resource.spec.deletion_policy == "Delete" and not state.is_adopted


def deletion_step(state: ProjectState) -> Plan | Outcome | Finalized:
    if state.unknown is not None:
        return _without_keystone(state, state.unknown)

    if state.failure is None and (changes := retention_changes(state)):
        return UpdateProject(changes)

    roles = role_step(state)
    if isinstance(roles, RevokeRole | WriteRoles):
        return roles
    if held := held_change(state):
        return Waiting(DELETING, held.message, after=POLL)
    if roles is not None:
        return Waiting(DELETING, f"waiting for its roles to end: {roles.message}", after=roles.after or POLL)

    if state.found is None or not is_closed(state) or not deletes_project(state):  # it stays open only if forced
        return Finalized((*state.events, *_kept(state)))
    if state.failure is not None:
        return Waiting(DELETING, f"{state.failure.message}. {KEEP_IT}", after=POLL)
    if state.children:
        why = f"Keystone cannot delete {state.label} while it has the child projects {join_limited(state.children, 3)}"
        return Waiting(DELETING, f"{why}. {KEEP_IT}", after=POLL)
    if state.contents is None:
        return Waiting(DELETING, "the project's contents are about to be checked", after=0.0)
    return DeleteProject()


def _without_keystone(state: ProjectState, fault: Fault) -> Waiting | Finalized:
    """Give up if the Keystone is gone, as when its namespace is deleted. An existing cloud outlives its Secret."""
    if held := held_change(state):
        return Waiting(DELETING, held.message, after=POLL)
    if fault.reason in (NO_KEYSTONE, NO_CREDENTIAL):
        return Finalized((Event("Warning", "ProjectAbandoned", f"{state.label} is left as it is: {fault.message}"),))
    return Waiting(DELETING, f"waiting for Keystone: {fault.message}", after=POLL / 2)


def _kept(state: ProjectState) -> tuple[Event, ...]:
    if state.refusal is not None and state.resource.status.project_id:
        return (Event("Warning", "ProjectAbandoned", f"the project is left as it is: {state.refusal.message}"),)
    if state.found is None:
        return ()

    how = "without its declared roles" if state.found.enabled else "disabled"
    message = f"{state.label} (id {state.found.id}) is kept with its data, {how}"
    if state.found.enabled and state.membership and (others := state.membership.remaining):
        return (Event("Warning", "ProjectRetained", f"{message}. These stay: {join_limited(others, NAMED_ROLES)}"),)
    return (Event("Normal", "ProjectRetained", message),)
