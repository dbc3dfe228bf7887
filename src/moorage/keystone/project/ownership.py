"""Decide whether a project in Keystone belongs to a resource. Equal names never prove that."""

from collections.abc import Iterable, Sequence
from enum import Enum, auto
from typing import Final, NamedTuple

from moorage.core.digest import json_digest
from moorage.core.meta import JsonObject, annotations_of, is_terminating, key_of, text_at
from moorage.core.reclaim import RECLAIM
from moorage.core.timestamps import utc_now
from moorage.keystone.roles.allowed_roles import default_roles_above
from moorage.keystone.roles.project_members import FileRole, file_roles, project_expiries
from moorage.keystone.types.project import KeystoneProject
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .markers import MAX_BACKENDS, TEAM_DIGEST_LENGTH, UNKNOWN_INSTALLATION, Marker, marker_of, owner_tag

DEPLOYED: Final = "deployed"
"""The installation that deploys the Keystone. There is only one, so it needs no ID that a restore could lose."""


class TeamRole(NamedTuple):
    """A role of a group or user, who is named by their domain, which other installations know too."""

    domain: str
    holder: str
    role: str
    is_dated: bool = False

    @property
    def digest(self) -> str:
        names = [*map(folded, (self.domain, self.holder, self.role))]
        return json_digest([*names, "dated"] if self.is_dated else names)[:TEAM_DIGEST_LENGTH]


class Claimant(NamedTuple):
    """The evidence that a resource has for its claim to a project.

    Args:
        installation: `DEPLOYED`, or the UID of the ExternalKeystone, which a state file keeps.
        backends: the UIDs of the backends that the resource uses or, if it uses none, of the installation's others.
        reclaimed: the IDs that the cloud's owner has declared lost, on the Keystone or on those backends.
        team: the roles that the resource declares.
    """

    installation: str = ""
    backends: tuple[str, ...] = ()
    reclaimed: frozenset[str] = frozenset()
    team: frozenset[TeamRole] = frozenset()


class Claim(Enum):
    OWNED = auto()
    UNOWNED = auto()
    """Moorage did not create the project."""
    KEPT = auto()
    """It belonged to a deleted resource, which may have been another team's."""
    OTHER_RESOURCE = auto()
    OTHER_INSTALLATION = auto()


def claimant_of(resource: KeystoneProject, keystone: JsonObject, backends: Sequence[JsonObject]) -> Claimant:
    """`backends` are those for `Claimant.backends`."""
    is_external = resource.spec.keystone_ref.is_external
    installation = _plain(keystone["metadata"]["uid"]) if is_external else DEPLOYED
    uids = tuple(sorted(_plain(obj["metadata"]["uid"]) for obj in backends)[:MAX_BACKENDS])

    # A deleted backend has had its roles until now, so the team's file still stands for them.
    domains = {member.backend: member.domain for member in resource.applied.members or ()}
    domains |= {key_of(obj).name: text_at(obj, "spec", "domain", "name") for obj in backends}
    dated = project_expiries(resource, utc_now()).record
    team = frozenset(
        TeamRole(item.domain or domains.get(item.backend, ""), _team_name(item), item.role, item.key in dated)
        for item in file_roles(resource.spec)
    )
    return Claimant(installation, uids, reclaimed_ids([keystone, *backends]), team)


def _team_name(item: FileRole) -> str:
    return item.name if item.kind == "group" else f"user/{item.name}"


def reclaimed_ids(objects: Iterable[JsonObject]) -> frozenset[str]:
    named = (annotations_of(obj).get(RECLAIM, "") for obj in objects if not is_terminating(obj))
    return frozenset(_plain(id) for ids in named for id in ids.split(",") if id)


def _plain(uid: str) -> str:
    return uid.replace("-", "").strip()


def claim_to(resource: KeystoneProject, project: Project, claimant: Claimant) -> Claim:
    marker = marker_of(project)
    is_recorded = project.id == resource.status.project_id
    if marker is None:
        return Claim.OWNED if is_recorded else Claim.UNOWNED  # someone may have removed the tags

    if marker.owner != owner_tag(resource.key):
        return Claim.KEPT if marker.retention else Claim.OTHER_RESOURCE

    # The record outlasts a change of this installation's ID, but not a takeover by a successor.
    if is_recorded and marker.installation in (resource.status.installation, UNKNOWN_INSTALLATION):
        return Claim.OWNED

    is_own_installation = _is_own_installation(marker, claimant, is_same_name=_has_name(resource, project))
    if marker.retention is None:
        return Claim.OWNED if is_own_installation else Claim.OTHER_INSTALLATION
    if is_recorded and is_own_installation:
        return Claim.OWNED  # its deletion is under way

    if resource.metadata.deletion_timestamp:
        return Claim.KEPT  # a resource must not take a project only to delete it
    if marker.team or claimant.team:
        return Claim.OWNED if _is_same_team(marker, claimant) else Claim.KEPT

    # Neither has a member to compare. A marker without an installation has not recorded its team.
    return Claim.OWNED if is_own_installation and marker.installation != UNKNOWN_INSTALLATION else Claim.KEPT


def _has_name(resource: KeystoneProject, project: Project) -> bool:
    return folded(project.name) == folded(resource.project_name)


def _is_own_installation(marker: Marker, claimant: Claimant, *, is_same_name: bool) -> bool:
    """Whether this installation wrote the marker, or replaces the one that did."""
    if marker.installation == UNKNOWN_INSTALLATION:
        return is_same_name and (claimant.installation == DEPLOYED or bool(claimant.reclaimed))

    own_ids = {claimant.installation, *claimant.backends, *claimant.reclaimed}
    return not own_ids.isdisjoint((marker.installation, *marker.backends))


def _is_same_team(marker: Marker, claimant: Claimant) -> bool:
    """Whether the file has some of the former members, and gives none of them more, or for ever what had an end."""

    def was_held(item: TeamRole) -> bool:
        roles = (item.role, *default_roles_above(item.role))
        covering = (item._replace(role=role, is_dated=dated) for role in roles for dated in {False, item.is_dated})
        return any(other.digest in marker.team for other in covering)

    return any(item.domain for item in claimant.team) and all(map(was_held, claimant.team))


def is_adopted(resource: KeystoneProject, project: Project | None) -> bool:
    """A project that Moorage created stays created, whatever `spec.mode` says later."""
    if project is None:
        return resource.is_adopted
    if marker_of(project) is not None:
        return False
    return resource.is_adopted if project.id == resource.status.project_id else True


def own_marker(resource: KeystoneProject, claimant: Claimant, earlier: Marker | None) -> Marker:
    """Keep the earlier backends while there is none, because a recreated backend reclaims its domain by their UIDs."""
    backends = claimant.backends or (earlier.backends if earlier else ())
    return Marker(owner_tag(resource.key), claimant.installation, backends)
