"""Choose the next step for a KeystoneProject that is being deleted: end its access first, and never lose its data."""

from typing import Final

from moorage.core.edits import HeldChange, is_forced
from moorage.core.listing import join_limited
from moorage.core.outcome import Outcome, Waiting
from moorage.keystone.backend.settings.reference import NO_CREDENTIAL, NO_KEYSTONE
from moorage.keystone.types.project import KeystoneProject
from moorage.runtime.spec import Event, Finalized

from . import markers
from .services.decide import POLL
from .state import DeleteProject, Plan, ProjectState, UpdateProject

DELETING: Final = "Deleting"
NOT_EMPTY: Final = "ProjectNotEmpty"
NOT_INSPECTED: Final = "ServiceNotInspected"
NOT_DISABLED: Final = "ProjectNotDisabled"
_KEEP_IT: Final = "To keep it instead, set spec.deletionPolicy to Retain"


def deletes_project(resource: KeystoneProject) -> bool:
    return resource.spec.deletion_policy == "Delete" and not resource.is_adopted


def deletion_step(state: ProjectState) -> Plan | Outcome | Finalized:
    if state.unknown is not None:
        if state.unknown.reason in (NO_KEYSTONE, NO_CREDENTIAL):  # as when the whole namespace is deleted
            why = f"{state.label} is left as it is: {state.unknown.message}"
            return Finalized((Event("Warning", "ProjectAbandoned", why),))
        return Waiting(DELETING, f"waiting for Keystone: {state.unknown.message}", after=POLL / 2)

    if state.failure is None and (changes := retention_changes(state)):
        return UpdateProject(changes)

    if held := held_deletion(state):
        return Waiting(DELETING, held.message, after=POLL)
    if waiting := _roles_have_ended(state):
        return waiting

    is_left_enabled = bool(retention_changes(state))  # only if that was forced
    if state.found is None or is_left_enabled or not deletes_project(state.resource):
        return Finalized((*state.events, *_kept(state)))
    if state.failure is not None:
        return Waiting(DELETING, f"{state.failure.message}. {_KEEP_IT}", after=POLL)
    if state.contents is None:
        return Waiting(DELETING, "the project's contents are about to be checked", after=0.0)
    return DeleteProject()


def retention_changes(state: ProjectState) -> dict[str, object]:
    """Disable a created project. Its tags record in the same write that a restored file may enable it again."""
    project = state.found
    if project is None or state.resource.is_adopted:
        return {}

    tags = markers.retained_tags(project, state.resource.key)
    is_done = not project.enabled and set(tags) == set(project.tags)
    return {} if is_done else {"enabled": False, "tags": list(tags)}


def _roles_have_ended(state: ProjectState) -> Waiting | None:
    obstacle = next((report.obstacle for report in state.roles if report.obstacle), None)
    return Waiting(DELETING, f"waiting for its roles to end: {obstacle.message}", after=POLL) if obstacle else None


def held_deletion(state: ProjectState) -> HeldChange | None:
    """Explain why the deletion needs a user's action. Data that is known to exist can never be forced."""
    contents = state.contents
    if contents and contents.data:
        why = f"{state.label} is disabled, and is deleted once it has no {', '.join(contents.data)}. {_KEEP_IT}"
        return HeldChange(NOT_EMPTY, "", why)

    metadata = state.resource.metadata
    revision = f"delete-{metadata.uid[:8]}"
    if is_forced(metadata.annotations, revision):
        return None

    if state.failure is not None and retention_changes(state):
        return HeldChange(NOT_DISABLED, revision, f"{state.label} cannot be disabled: {state.failure.message}")
    if contents and contents.uninspected:
        why = f"{state.label} is disabled, and may have data in {join_limited(contents.uninspected, 4)}. {_KEEP_IT}"
        return HeldChange(NOT_INSPECTED, revision, why)
    return None


def _kept(state: ProjectState) -> tuple[Event, ...]:
    if state.found is None:
        return ()

    how = "without its declared roles" if state.found.enabled else "disabled"
    return (Event("Normal", "ProjectRetained", f"{state.label} (id {state.found.id}) is kept with its data, {how}"),)
