"""Build `status.projects`, from which each KeystoneProject learns whether its roles are in effect."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from moorage.core.listing import join_limited
from moorage.core.meta import JsonObject
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.project_roles import REQUEST_FAILED, WAITING_FOR_BACKEND, ProjectRoles
from moorage.keystone.roles.record import grant_of, undeclared
from moorage.keystone.roles.state import Entry, Obstacle
from moorage.keystone.types.backend import ProjectRolesStatus

from .project_entries import stored_verdict
from .typos import held_removals, text_of


def projects_status(state: BackendState, delay: str) -> JsonObject:
    """Report on each project. `delay` is the reason of the backend's own unmet condition, if it has one."""
    if not state.projects.entries:
        return {"projects": None} if state.in_effect.status.projects else {}

    removed: dict[str | None, list[Entry]] = defaultdict(list)
    for entry in undeclared(state):
        removed[entry.item.project_id].append(entry)
    held = held_removals(state)

    reports = {
        project.name: _report(state, project, removed[project.project_id], held, delay).to_wire()
        for project in state.projects.entries
        if project.project_id
    }
    return {"projects": reports or None}


def _report(
    state: BackendState, project: ProjectRoles, removed: Sequence[Entry], held: Mapping[Assignment, Entry], delay: str
) -> ProjectRolesStatus:
    stored = (state.in_effect.status.projects or {}).get(project.name)
    verdict = stored_verdict(state, project)
    is_refused = any(item in state.projects.withdrawn for item in project.assignments)
    if verdict and project.assignments and not (removed or is_refused or state.has_read_roles):
        return verdict  # a failed lookup does not mean that anything was lost

    pending = [item for item in project.assignments if not _is_in_effect(state, item)]
    obstacles = {item: obstacle for item in pending if (obstacle := _obstacle(state, item))}
    kept = {item: held[item] for item in pending if item in held}

    # An entry that was reported once is no later edit's typo, even while Keystone cannot be asked.
    known = (stored.unresolved if stored else None) or {}
    unresolved = {text_of(item.alias): "" for item in pending if item in obstacles or text_of(item.alias) in known}
    unresolved |= {text_of(item.alias): text_of(entry.key) for item, entry in kept.items()}

    messages = [*dict.fromkeys(obstacle.message for obstacle in obstacles.values())]
    reason = next((obstacle.reason for obstacle in obstacles.values()), WAITING_FOR_BACKEND)
    if kept:
        old = join_limited([*dict.fromkeys(kept.values())], 3)
        messages.insert(1, f"Until you correct or remove the entry, the old access remains: {old}")
    if remaining := [entry for entry in removed if entry not in kept.values()]:
        errors = filter(None, (state.roles.failed.get(grant_of(state, entry)) for entry in remaining))
        cause = _cause(next(errors, state.role_delay), delay)
        messages.insert(0, f"backend {state.name} has yet to revoke {join_limited(remaining, 3)}{cause}")
    if pending and not messages:
        messages.append(f"backend {state.name} has yet to grant the roles{_cause(state.role_delay, delay)}")

    if not messages:
        return ProjectRolesStatus(revision=project.revision)
    message = join_limited(messages, 3, ". ")
    return ProjectRolesStatus(revision=project.revision, reason=reason, message=message, unresolved=unresolved or None)


def _is_in_effect(state: BackendState, assignment: Assignment) -> bool:
    if assignment in state.projects.refused:
        return False
    return assignment in state.roles.confirmed or state.roles.resolved.get(assignment) in state.roles.grants


def _obstacle(state: BackendState, assignment: Assignment) -> Obstacle | None:
    if obstacle := state.projects.refused.get(assignment) or state.roles.obstacles.get(assignment):
        return obstacle

    grant = state.roles.resolved.get(assignment)
    if grant is not None and grant in state.roles.failed:
        return Obstacle(REQUEST_FAILED, f"Keystone fails to grant {assignment}: {state.roles.failed[grant]}")
    return state.group_obstacle(assignment)


def _cause(error: str, delay: str) -> str:
    if error:
        return f": {error}"
    return f", because it reports {delay}" if delay else ""
