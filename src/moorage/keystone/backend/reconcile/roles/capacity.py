"""Limit the role assignments of a backend's KeystoneProjects, so that no project displaces another."""

from collections import Counter
from collections.abc import Collection
from typing import Final

from moorage.keystone.roles.assignments import Assignment, assignments_of
from moorage.keystone.roles.record import recorded_groups
from moorage.keystone.roles.state import Obstacle
from moorage.keystone.types.backend import KeystoneIdentityBackend

MAX_ASSIGNMENTS: Final = 3000
"""A backend's status records each assignment, and must fit into etcd."""


def beyond_capacity(backend: KeystoneIdentityBackend, resolved: Collection[Assignment]) -> dict[Assignment, Obstacle]:
    """Refuse the new entries that do not fit. One that names something missing is not resolved, and takes no place.

    A project keeps the places that it has, so an edit that adds no assignments always fits.
    """
    entries = [item for item in resolved if item.source]
    capacity = MAX_ASSIGNMENTS - len(assignments_of(backend.spec))
    if len(entries) <= capacity:
        return {}

    recorded = {
        (group.name.casefold(), grant.role, grant.project_id or "")
        for group in recorded_groups(backend)
        for grant in group.grants
    }
    vacated = Counter(project for _, _, project in recorded - {item.alias for item in entries})
    members = {(group, project) for group, _, project in recorded}

    # A group that already has a role on the project has the first claim to its vacated places.
    new = [item for item in entries if item.alias not in recorded]
    new.sort(key=lambda item: (item.group.casefold(), item.project_id) not in members)

    additions = []
    for item in new:
        if vacated[item.project_id]:
            vacated[item.project_id] -= 1
        else:
            additions.append(item)

    free = max(capacity - (len(entries) - len(additions)), 0)
    why = (
        f"backend {backend.metadata.name} has reached its limit of {MAX_ASSIGNMENTS} role assignments."
        " Leave out implied roles, or unused entries"
    )
    return dict.fromkeys(additions[free:], Obstacle("TooManyAssignments", why))
