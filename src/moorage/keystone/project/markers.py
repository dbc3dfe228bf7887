"""The tags by which any installation can tell who created a project, and whether its resource still exists.

They name the resource and not its UID, so that a restored file finds its project. An adopted project has none.
"""

from collections.abc import Iterable, Iterator
from enum import StrEnum
from itertools import batched
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.meta import Key
from moorage.keystone.types.project import KeystoneProject
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

UNKNOWN_INSTALLATION: Final = "unknown"
"""Stands for the installation of a project whose tags name none, as release 0.9 left them."""
MAX_BACKENDS: Final = 6
TEAM_DIGEST_LENGTH: Final = 8
DIGESTS_PER_TAG: Final = 30
TAGS_PER_PROJECT: Final = 80
"""Keystone's limit."""

_PREFIX: Final = "moorage:"
_OWNER: Final = "moorage:project:"
_INSTALLATION: Final = "moorage:installation:"
_RETAINED: Final = "moorage:retained:"
_TEAM: Final = "moorage:team:"
_TAG_LIMIT: Final = 255


class Retention(StrEnum):
    """The state that a project had when its resource was deleted."""

    ENABLED = "enabled"
    DISABLED = "disabled"


class Marker(NamedTuple):
    """The content of the tags.

    Args:
        owner: the `owner_tag` of the resource.
        backends: the UIDs of the installation's backends, without dashes. A successor reclaims them by these.
        retention: None while the resource exists.
        team: a digest of each role of each member, as of the resource's deletion.
    """

    owner: str
    installation: str
    backends: tuple[str, ...] = ()
    retention: Retention | None = None
    team: frozenset[str] = frozenset()

    @property
    def tags(self) -> list[str]:
        tags = [self.owner, _INSTALLATION + ".".join((self.installation, *self.backends))]
        if self.retention:
            tags.append(_RETAINED + self.retention)
        return tags + [_TEAM + "".join(batch) for batch in batched(sorted(self.team), DIGESTS_PER_TAG, strict=False)]


def marker_of(project: Project) -> Marker | None:
    owner = owner_tag_of(project)
    if not owner:
        return None

    installation, *backends = next(_values(project, _INSTALLATION), UNKNOWN_INSTALLATION).split(".")
    retention = next((Retention(value) for value in _values(project, _RETAINED) if value in Retention), None)
    digests = batched("".join(_values(project, _TEAM)), TEAM_DIGEST_LENGTH, strict=False)
    return Marker(owner, installation, tuple(backends), retention, frozenset(map("".join, digests)))


def _values(project: Project, prefix: str) -> Iterator[str]:
    return (tag.removeprefix(prefix) for tag in project.tags if tag.startswith(prefix))


def owner_tag(key: Key) -> str:
    tag = f"{_OWNER}{key.namespace}:{key.name}"
    return tag if len(tag) <= _TAG_LIMIT else f"{tag[: _TAG_LIMIT - 16]}{json_digest(tag)[:16]}"


def owner_tag_of(project: Project) -> str:
    return next((tag for tag in project.tags if tag.startswith(_OWNER)), "")


def owner_name(tag: str) -> str:
    return tag.removeprefix(_OWNER).replace(":", "/")


def marked_tags(tags: Iterable[str], marker: Marker) -> list[str]:
    """Replace any earlier marker, and keep the other tags."""
    others = (tag for tag in tags if not tag.startswith((_OWNER, _INSTALLATION, _RETAINED, _TEAM)))
    return [*others, *marker.tags]


def is_own_tag(tag: str) -> bool:
    """MariaDB takes another spelling for the same tag."""
    return folded(tag).startswith(_PREFIX)


def with_declared_tags(tags: Iterable[str], resource: KeystoneProject) -> list[str]:
    """Add the declared tags, and drop those that have left the file. An existing tag keeps its spelling."""
    declared = {folded(tag): tag for tag in resource.spec.tags or () if not is_own_tag(tag)}
    removed = set(map(folded, resource.applied.tags or ())) - declared.keys()

    kept = [tag for tag in tags if folded(tag) not in removed or is_own_tag(tag)]
    present = set(map(folded, kept))
    return [*kept, *(tag for name, tag in declared.items() if name not in present)]
