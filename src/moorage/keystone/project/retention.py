"""Disable a created project whose resource is deleted, and mark it as kept."""

from moorage.core.listing import join_limited

from .markers import DIGESTS_PER_TAG, TAGS_PER_PROJECT, Retention, marked_tags, marker_of
from .ownership import own_marker
from .state import ProjectState


def retention_changes(state: ProjectState) -> dict[str, object]:
    """Disable a created project. Its tags record in the same write which team's file may enable it again."""
    project = state.found
    if project is None or state.is_adopted:
        return {}

    marker = marker_of(project)
    if marker is None or marker.retention is None:
        retention = Retention.ENABLED if project.enabled else Retention.DISABLED
        digests = sorted(role.digest for role in state.claimant.team)

        # Keystone limits a project's tags. If some digests do not fit, the team can return only with mode: Adopt.
        room = (TAGS_PER_PROJECT - len(project.tags) - 1) * DIGESTS_PER_TAG
        team = frozenset(digests[: max(room, 0)])
        marker = own_marker(state.resource, state.claimant, marker)._replace(retention=retention, team=team)

    tags = marked_tags(project.tags, marker)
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
