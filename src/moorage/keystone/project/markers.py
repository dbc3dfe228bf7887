"""The tags by which any installation can tell which resource created a project, and whether it still exists.

They name the resource and not its UID, so that a restored file finds its project. An adopted project has none.
"""

from typing import Final

from moorage.core.digest import json_digest
from moorage.core.meta import Key
from moorage.openstack.identity.projects import Project

_OWNER: Final = "moorage:project:"
_WAS_ENABLED: Final = "moorage:retained:enabled"
_WAS_DISABLED: Final = "moorage:retained:disabled"
_TAG_LIMIT: Final = 255


def owner_tag(key: Key) -> str:
    tag = f"{_OWNER}{key.namespace}:{key.name}"
    return tag if len(tag) <= _TAG_LIMIT else f"{tag[: _TAG_LIMIT - 16]}{json_digest(tag)[:16]}"


def owner_tag_of(project: Project) -> str:
    return next((tag for tag in project.tags if tag.startswith(_OWNER)), "")


def owner_name(tag: str) -> str:
    return tag.removeprefix(_OWNER).replace(":", "/")


def is_retained(project: Project) -> bool:
    """Whether the project's resource was deleted."""
    return _WAS_ENABLED in project.tags or _WAS_DISABLED in project.tags


def was_enabled(project: Project) -> bool:
    """Whether only the deletion of its resource has disabled the project."""
    return _WAS_ENABLED in project.tags


def unmarked_tags(project: Project) -> tuple[str, ...]:
    return tuple(tag for tag in project.tags if not tag.startswith(_OWNER) and tag not in (_WAS_ENABLED, _WAS_DISABLED))


def retained_tags(project: Project, key: Key) -> tuple[str, ...]:
    is_restorable = project.enabled or was_enabled(project)
    return (*unmarked_tags(project), owner_tag(key), _WAS_ENABLED if is_restorable else _WAS_DISABLED)
