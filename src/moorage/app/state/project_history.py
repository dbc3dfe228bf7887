"""Remember the projects, members and volume types that a run removed, and remove them again after a restore."""

from collections.abc import Iterator, Sequence
from typing import Any

from moorage.apiserver.patch import merge_patch
from moorage.app.plan.resources import terminating
from moorage.core.meta import JsonObject, is_terminating, key_of, status_of, text_at

from .file import Past


def project_removals(old: Sequence[JsonObject], new: Sequence[JsonObject]) -> Past:
    """Return what the old projects record and the new ones do not, without a revision."""
    removed = Past(revision="")
    successors = {obj["metadata"]["uid"]: obj for obj in new}

    for project in filter(_id, old):
        successor = successors.get(project["metadata"]["uid"], {})
        if not successor:
            removed.projects.append(project)

        if members := list(_removed_members(project, successor)):
            removed.members[_id(project)] = members
        if roles := list(_removed_direct_roles(project, successor)):
            removed.direct_roles[_id(project)] = roles
        if types := [
            name for name in _applied(project, "volumeTypes") if name not in _applied(successor, "volumeTypes")
        ]:
            removed.volume_types[_id(project)] = types

    return removed


def restored_projects(projects: Sequence[JsonObject], undone: Sequence[Past]) -> list[JsonObject]:
    """Return the projects to reconcile after a restore has undone these runs. The removed ones are being deleted again.

    A removed one replaces a later resource of its name. That resource could otherwise take the former team's project,
    whose tags no longer show the removal.
    """
    ids = set(map(_id, projects))
    removed = [obj for past in undone for obj in past.projects if _id(obj) not in ids]

    by_name = {key_of(obj): obj for obj in projects}
    for project in reversed(removed):  # the restored cloud knows the earliest of each name, if any
        by_name[key_of(project)] = project if is_terminating(project) else terminating(project)

    return [_restored(project, undone) for project in by_name.values()]


def _restored(project: JsonObject, undone: Sequence[Past]) -> JsonObject:
    members = [item for past in undone for item in past.members.get(_id(project), ())]
    types = [name for past in undone for name in past.volume_types.get(_id(project), ())]

    applied: JsonObject = {}
    if members:
        applied["members"] = _applied(project, "members") + members
    if roles := [item for past in undone for item in past.direct_roles.get(_id(project), ())]:
        applied["directRoles"] = _applied(project, "directRoles") + roles
    if types:
        applied["volumeTypes"] = sorted({*_applied(project, "volumeTypes"), *types})
    return dict(merge_patch(project, {"status": {"applied": applied}})) if applied else project


def _removed_members(project: JsonObject, successor: JsonObject) -> Iterator[JsonObject]:
    """Yield the recorded members with only those roles that the successor lacks."""
    kept = {(member["id"], id) for member in _applied(successor, "members") for id in member["roles"].values()}

    for member in _applied(project, "members"):
        if roles := {name: id for name, id in member["roles"].items() if (member["id"], id) not in kept}:
            yield member | {"roles": roles}


def _removed_direct_roles(project: JsonObject, successor: JsonObject) -> Iterator[JsonObject]:
    kept = {(item.get("id"), item.get("roleID")) for item in _applied(successor, "directRoles")}
    return (
        item for item in _applied(project, "directRoles") if "id" in item and (item["id"], item["roleID"]) not in kept
    )


def _applied(project: JsonObject, name: str) -> list[Any]:
    applied = status_of(project).get("applied") or {}
    return list(applied.get(name) or ())


def _id(project: JsonObject) -> str:
    return text_at(project, "status", "projectID")
