"""Find the project of a resource in Keystone, and check that the resource may have it."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from moorage.core.meta import JsonObject, key_of, text_at
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.backend.settings.reference import keystone_id
from moorage.keystone.types.project import KIND, KeystoneProject
from moorage.openstack.identity.access import scope_in
from moorage.openstack.identity.administrators import RESERVED_PROJECTS
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IncompleteList
from moorage.openstack.identity.projects import Project

from . import markers
from .cloud import SHARED_FOR, Cloud
from .decide import attribute_changes
from .indices import BY_PROJECT_ID
from .services.decide import POLL
from .state import ProjectState

INVENTORY: Final = "inventory"


@dataclass
class Inventory:
    """A cloud's domains and projects, from one list of each. It is empty if Keystone truncates those."""

    domains: dict[str, str] = field(default_factory=dict)
    is_complete: bool = False
    _by_id: dict[str, Project] = field(default_factory=dict)
    _ids: dict[tuple[str, str], str] = field(default_factory=dict)

    def note(self, project: Project) -> None:
        self._by_id[project.id] = project
        self._ids[project.domain_id, f"name {project.name}"] = project.id
        self._ids[project.domain_id, markers.owner_tag_of(project)] = project.id

    def discard(self, id: str) -> None:
        self._by_id.pop(id, None)

    def candidate(self, resource: KeystoneProject, domain: str) -> Project | None:
        """Find the recorded project, or else the one that has the resource's tag, or else its name.

        A retained project returns only under its own name, because a new team may reuse the name of a file.
        """
        if resource.status.project_id:
            return self._by_id.get(resource.status.project_id)

        tag = markers.owner_tag(resource.key)
        tagged = self._by_id.get(self._ids.get((domain, tag), ""))
        if tagged and markers.owner_tag_of(tagged) == tag and not markers.is_retained(tagged):
            return tagged

        named = self._by_id.get(self._ids.get((domain, f"name {resource.project_name}"), ""))
        return named if named and named.name == resource.project_name else None


async def _read_inventory(identity: Identity) -> Inventory:
    inventory = Inventory()
    with suppress(IncompleteList):  # each resource then looks up its own
        inventory.domains = {item["name"]: item["id"] for item in await identity.pages("/domains", "domains", {})}
        for project in await identity.projects.search():
            inventory.note(project)
        inventory.is_complete = True
    return inventory


async def with_project(state: ProjectState, cloud: Cloud, obj: JsonObject, *, is_edited: bool) -> ProjectState:
    """Add the domain and the project. The shared list suffices only for a project that is new or needs no change."""
    resource = state.resource
    identity = cloud.identity
    inventory = await cloud.shared(INVENTORY, SHARED_FOR, lambda: _read_inventory(identity))

    domain_id = inventory.domains.get(resource.spec.domain_name, "")
    listed = inventory.candidate(resource, domain_id)
    is_as_declared = listed and listed.name == resource.project_name and not attribute_changes(resource, listed)
    if listed and is_as_declared and not is_edited and not state.terminating:
        return await _claimed(replace(state, domain_id=listed.domain_id), cloud, obj, listed)

    known_id = resource.status.project_id or (listed.id if listed else "")
    is_new = not known_id and resource.spec.mode == "Manage" and not state.terminating
    if is_new and domain_id and inventory.is_complete:  # if the name was taken since, Keystone refuses the creation
        return replace(state, domain_id=domain_id)

    found = await identity.projects.get(known_id) if known_id else None
    if found is None:
        inventory.discard(known_id)
        if known_id or not domain_id:
            domain = await identity.domain_named(resource.spec.domain_name)
            domain_id = domain.id if domain else ""
            inventory.domains[resource.spec.domain_name] = domain_id
        found = await identity.projects.named(domain_id, resource.project_name) if domain_id else None

    if found is None:
        return replace(state, domain_id=domain_id)

    inventory.note(found)
    return await _claimed(replace(state, domain_id=found.domain_id), cloud, obj, found)


async def _claimed(state: ProjectState, cloud: Cloud, obj: JsonObject, project: Project) -> ProjectState:
    refusal = _owned_by_another(state, cloud, obj, project) or await _not_adoptable(state, cloud, project)
    return replace(state, refusal=refusal) if refusal else replace(state, found=project)


def _owned_by_another(state: ProjectState, cloud: Cloud, obj: JsonObject, project: Project) -> Waiting | None:
    """Refuse a project that another resource has. Of two that adopted it at the same moment, the older keeps it."""
    holders = cloud.ctx.cache.list(KIND.resource, index=BY_PROJECT_ID, value=f"{keystone_id(obj)}/{project.id}")
    first = min(holders, key=lambda item: (item["metadata"].get("creationTimestamp", ""), key_of(item)), default=obj)
    if key_of(first) != key_of(obj):
        why = f"{state.label} belongs to KeystoneProject {key_of(first).name}; choose another name"
        return Waiting("OwnedByAnotherResource", why, after=POLL)

    tag = markers.owner_tag_of(project)
    if tag in ("", markers.owner_tag(state.resource.key)) or markers.is_retained(project):
        return None

    why = (
        f"{state.label} belongs to KeystoneProject {markers.owner_name(tag)}; choose another name. If that resource"
        f" is lost, run `openstack project set --remove-tag {tag} {project.id}`, and set spec.mode to Adopt"
    )
    return Waiting("OwnedByAnotherResource", why, after=POLL)


async def _not_adoptable(state: ProjectState, cloud: Cloud, project: Project) -> Waiting | Stalled | None:
    resource = state.resource
    if project.id == resource.status.project_id or markers.owner_tag_of(project) == markers.owner_tag(resource.key):
        return None

    if resource.spec.mode != "Adopt" or state.terminating:
        why = f"{state.label} already exists. Choose another name, or take it over by setting spec.mode to Adopt"
        return Waiting("ProjectAlreadyExists", why, after=POLL)

    protected = await cloud.shared("protected", SHARED_FOR, lambda: protected_projects(cloud.identity))
    if why := why_protected(project, protected):
        return Stalled("ProjectProtected", f"{state.label} cannot be adopted, because {why}")
    return None


async def protected_projects(identity: Identity) -> dict[str, str]:
    """Return why projects are not for teams, by their IDs.

    Many clouds give their administrator `admin` on every project, so that role alone protects none.
    """
    admin_roles, service_roles = await identity.access.roles_implying(["admin"], ["service"])
    protected = {}

    projects_by_administrator: dict[str, set[str]] = defaultdict(set)
    for role in sorted(admin_roles | service_roles):
        for item in await identity.access.assignments_of_role(role):
            scope = scope_in(item["scope"])
            if scope.kind != "project":
                continue
            if role in admin_roles:
                projects_by_administrator[(item.get("user") or item["group"])["id"]].add(scope.id)
            else:
                protected[scope.id] = "an account has the role service on it"

    for projects in projects_by_administrator.values():
        if len(projects) == 1:
            protected[projects.pop()] = "an administrator has the role admin on no other project"

    if own := text_at(await identity.own_holder(), "project", "id"):
        protected[own] = "Moorage's own credential uses it"
    return protected


def why_protected(project: Project, protected: dict[str, str]) -> str:
    if project.name.lower() in RESERVED_PROJECTS:
        return "it has the name of the administrator's or the services' project"
    return protected.get(project.id, "")
