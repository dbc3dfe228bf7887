"""Apply a project's plan, and record the result or the failure in the state."""

from contextlib import suppress
from dataclasses import replace

from moorage.core.outcome import Failed
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.errors import IdentityError, NotFound
from moorage.openstack.identity.projects import Project
from moorage.runtime.context import ReconcileContext
from moorage.runtime.spec import Event

from .cloud import Cloud
from .decide_deletion import deletes_project
from .inventory import INVENTORY, Inventory
from .markers import marker_of
from .members import MemberRole
from .membership.apply import write_roles
from .membership.state import WriteRoles
from .services.apply import apply_to_service
from .services.state import SetQuota, SetTypeAccess
from .state import CreateProject, DeleteProject, Plan, ProjectState, RevokeRole, UpdateProject


async def apply(ctx: ReconcileContext, state: ProjectState, plan: Plan) -> ProjectState:
    cloud = state.cloud
    assert cloud is not None, "decide plans nothing without a cloud"
    ctx.wrote()

    if isinstance(plan, SetQuota | SetTypeAccess):
        return await apply_to_service(state, cloud, plan)

    if isinstance(plan, WriteRoles):
        return await write_roles(state, cloud, plan)
    if isinstance(plan, RevokeRole):
        return await _revoke(state, cloud, plan.role)

    try:
        match plan:
            case CreateProject():
                return await _create(state, cloud, plan)
            case UpdateProject():
                return await _update(state, cloud, plan)
            case DeleteProject():
                return await _delete(ctx, state, cloud)
    except IdentityError as error:
        return replace(state, failure=Failed("WriteFailed", str(error)))


def _inventory(cloud: Cloud) -> Inventory:
    inventory: Inventory = cloud.reads.peek(INVENTORY) or Inventory()
    return inventory


def _with_project(state: ProjectState, cloud: Cloud, project: Project) -> ProjectState:
    _inventory(cloud).note(project)
    return replace(state, found=project)


async def _create(state: ProjectState, cloud: Cloud, plan: CreateProject) -> ProjectState:
    try:
        project = await cloud.identity.projects.create(plan.fields)
    except IdentityError:
        _inventory(cloud).domains.pop(state.resource.spec.domain_name, None)  # it may have another ID by now
        raise

    cloud.reads.forget(state.resource.key)
    state = replace(_with_project(state, cloud, project), was_created=True)
    state = state.with_event("ProjectCreated", f"created {state.label} (id {project.id})")

    if lost := state.resource.status.project_id:
        why = f"someone deleted the project with id {lost}. The new project has none of its data"
        state = replace(state, events=(*state.events, Event("Warning", "ProjectReplaced", why)))
    return state


async def _update(state: ProjectState, cloud: Cloud, plan: UpdateProject) -> ProjectState:
    assert state.found is not None
    project = await cloud.identity.projects.update(state.found.id, plan.changes)
    state = _with_project(_with_takeover_warning(state, project), cloud, project)
    if ignored := [name for name, value in plan.changes.items() if not _has(project, name, value)]:
        return replace(state, failure=Failed("WriteFailed", f"Keystone did not apply {', '.join(ignored)}"))
    return state.with_event("ProjectUpdated", f"set {', '.join(plan.changes)} of {state.label}")


def _with_takeover_warning(state: ProjectState, updated: Project) -> ProjectState:
    before = marker_of(state.found) if state.found else None
    after = marker_of(updated)
    if before is None or after is None or before.installation == after.installation or state.resource.status.project_id:
        return state

    why = f"takes {state.label} over from installation {before.installation}. The roles that it granted there stay"
    return replace(state, events=(*state.events, Event("Warning", "ProjectReclaimed", why)))


def _has(project: Project, name: str, value: object) -> bool:
    return set(project.tags) == set(value) if isinstance(value, list) else bool(getattr(project, name) == value)


async def _revoke(state: ProjectState, cloud: Cloud, role: MemberRole) -> ProjectState:
    assert state.found is not None
    try:
        with suppress(NotFound):
            await cloud.identity.access.revoke(role.grant_on(state.found.id))
    except IdentityError as error:
        return replace(state, revocation_error=str(error))

    state = replace(state, tracked=tuple(item for item in state.tracked if item.role != role))
    return state.with_event("RoleRevoked", f"revoked {role}: it has left this file, and no backend has it")


async def _delete(ctx: ReconcileContext, state: ProjectState, cloud: Cloud) -> ProjectState:
    """Read the resource again first, because its policy may have changed while the services were inspected."""
    assert state.found is not None
    obj = await ctx.refresh(KIND.resource, state.resource.key)
    current = replace(state, resource=KIND.parse(obj)) if obj else None
    if current is None or current.resource.metadata.uid != state.resource.metadata.uid or not deletes_project(current):
        retaining = state.resource.spec.model_copy(update={"deletion_policy": "Retain"})
        return replace(state, resource=state.resource.model_copy(update={"spec": retaining}))

    await cloud.identity.projects.delete(state.found.id)
    _inventory(cloud).discard(state.found.id)
    state = state.with_event("ProjectDeleted", f"deleted {state.label} (id {state.found.id})")
    return replace(state, found=None, contents=None)
