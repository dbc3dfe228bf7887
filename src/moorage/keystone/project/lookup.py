"""Find the project of a resource in Keystone, and check that the resource may have it."""

from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from moorage.core import conditions
from moorage.core.meta import JsonObject, key_of, text_at
from moorage.core.outcome import Stalled, Waiting
from moorage.core.reclaim import RECLAIM
from moorage.keystone.connection.reference import keystone_id
from moorage.keystone.roles.project_roles import ALREADY_EXISTS, OTHER_INSTALLATION, UNDECIDED
from moorage.keystone.types.project import KIND, PROJECT_READY, KeystoneProject
from moorage.openstack.identity.access import scope_in
from moorage.openstack.identity.administrators import RESERVED_PROJECTS
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IncompleteList
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .cloud import SHARED_FOR, Cloud
from .decide import attribute_changes, has_declared_name
from .indices import BY_PROJECT_ID
from .markers import marker_of, owner_name, owner_tag, owner_tag_of
from .ownership import Claim, claim_to
from .services.decide import POLL
from .state import ProjectState

INVENTORY: Final = "inventory"


@dataclass
class Inventory:
    """A cloud's domains and projects, from one list of each. It is empty if Keystone truncates those."""

    domains: dict[str, str] = field(default_factory=dict)
    is_complete: bool = False
    _by_id: dict[str, Project] = field(default_factory=dict)
    _ids: dict[tuple[str, str], set[str]] = field(default_factory=lambda: defaultdict(set))

    def note(self, project: Project) -> None:
        self._by_id[project.id] = project
        self._ids[project.domain_id, folded(project.name)].add(project.id)
        self._ids[project.domain_id, owner_tag_of(project)].add(project.id)

    def discard(self, id: str) -> None:
        self._by_id.pop(id, None)

    def get(self, id: str) -> Project | None:
        return self._by_id.get(id)

    @property
    def projects(self) -> Iterable[Project]:
        return self._by_id.values()

    def may_have(self, domain: str, name: str) -> bool:
        """Whether Keystone may take this name for that of an existing project."""
        is_listed = any(folded(item.name) == folded(name) for item in self._indexed(domain, folded(name)))
        return is_listed or not self.is_complete

    def created_by(self, state: ProjectState) -> Project | None:
        """Find the project of a resource that has lost its status, whatever its name.

        A kept project returns only under its own name, because a new team may reuse the name of a file.
        """
        resource = state.resource
        own = [
            project
            for project in self._indexed(state.domain_id, owner_tag(resource.key))
            if (marker := marker_of(project))
            and not marker.retention
            and claim_to(resource, project, state.claimant) is Claim.OWNED
        ]
        return min(own, key=lambda project: not has_declared_name(resource, project), default=None)

    def _indexed(self, domain: str, key: str) -> list[Project]:
        """An edited project is also among the results for its earlier name and tag."""
        return [self._by_id[id] for id in sorted(self._ids.get((domain, key), ())) if id in self._by_id]


async def read_inventory(identity: Identity) -> Inventory:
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
    inventory = await cloud.shared(INVENTORY, SHARED_FOR, lambda: read_inventory(identity))

    found = inventory.get(resource.status.project_id or "")
    if found is None or is_edited or state.terminating or not _is_as_declared(state, found):
        found = await _by_id(identity, inventory, resource.status.project_id)

    if found is None:
        state = replace(state, domain_id=await _domain_id(identity, inventory, resource))
        found = await _unrecorded_project(state, identity, inventory)
    if found is None:
        return state

    state = replace(state, domain_id=found.domain_id)
    if refusal := await _refusal(state, cloud, obj, found):
        return replace(state, refusal=refusal)
    return await _with_obstacles(replace(state, found=found), identity, found)


def _is_as_declared(state: ProjectState, project: Project) -> bool:
    return has_declared_name(state.resource, project) and not attribute_changes(state, project)


async def _by_id(identity: Identity, inventory: Inventory, id: str | None) -> Project | None:
    found = await identity.projects.get(id) if id else None
    if found is None:
        inventory.discard(id or "")
    else:
        inventory.note(found)
    return found


async def _domain_id(identity: Identity, inventory: Inventory, resource: KeystoneProject) -> str:
    """A recorded project may have been deleted with its domain, whose listed ID is then outdated."""
    name = resource.spec.domain_name
    if resource.status.project_id or not inventory.domains.get(name):
        domain = await identity.domain_named(name)
        inventory.domains[name] = domain.id if domain else ""
    return inventory.domains[name]


async def _unrecorded_project(state: ProjectState, identity: Identity, inventory: Inventory) -> Project | None:
    """Find the project that has this resource's marker, or else the one that Keystone finds by the declared name."""
    resource = state.resource
    if not state.domain_id or resource.status.adopted:  # another project may have taken a deleted one's name
        return None

    created = inventory.created_by(state)
    if created and (found := await _by_id(identity, inventory, created.id)):
        return found

    # If the name is taken after all, Keystone refuses the creation, and the next reconcile looks the name up.
    if _is_first_attempt(state) and not inventory.may_have(state.domain_id, resource.project_name):
        return None

    found = await identity.projects.named(state.domain_id, resource.project_name)
    if found is not None:
        inventory.note(found)
    return found


def _is_first_attempt(state: ProjectState) -> bool:
    """Whether the project is to be created, and no earlier reconcile has tried that."""
    resource = state.resource
    if resource.spec.mode == "Adopt" or resource.status.project_id or state.terminating:
        return False

    stored = conditions.find(state.stored_conditions, PROJECT_READY)
    return stored is None or stored.reason in (*UNDECIDED, "DomainNotFound")


async def _with_obstacles(state: ProjectState, identity: Identity, project: Project) -> ProjectState:
    """Find out why Keystone would refuse a write, so that a plan shows it. Keystone 30 crashes on a taken name."""
    resource = state.resource
    if not (state.terminating or has_declared_name(resource, project)):
        named = await identity.projects.named(project.domain_id, resource.project_name)
        state = replace(state, namesake=named if named and named.id != project.id else None)

    is_to_be_disabled = not state.is_adopted if state.terminating else resource.spec.enabled is False
    if is_to_be_disabled and project.enabled:
        children = await identity.projects.search(parent_id=project.id)
        enabled = sorted(item.name for item in children if item.parent_id == project.id and item.enabled)
        state = replace(state, enabled_children=tuple(enabled))
    return state


async def _refusal(state: ProjectState, cloud: Cloud, obj: JsonObject, project: Project) -> Waiting | Stalled | None:
    """Explain why the resource cannot have this project. Of two that adopted it at once, the older keeps it."""
    label = f"project {project.name!r} of domain {state.resource.spec.domain_name!r}"

    holders = cloud.ctx.cache.list(KIND.resource, index=BY_PROJECT_ID, value=f"{keystone_id(obj)}/{project.id}")
    first = min(holders, key=lambda item: (item["metadata"].get("creationTimestamp", ""), key_of(item)), default=obj)
    if key_of(first) != key_of(obj):
        why = f"{label} belongs to KeystoneProject {key_of(first).name}; choose another name"
        return Waiting("OwnedByAnotherResource", why, after=POLL)

    claim = claim_to(state.resource, project, state.claimant)
    if claim is Claim.OWNED:
        return None

    may_adopt = state.resource.spec.mode == "Adopt" and not state.terminating
    if not may_adopt or claim not in (Claim.UNOWNED, Claim.KEPT):
        return _conflict(state.resource, project, claim, label)

    protected = await cloud.shared("protected", SHARED_FOR, lambda: protected_projects(cloud.identity))
    if why := why_protected(project, protected):
        return Stalled("ProjectProtected", f"{label} cannot be adopted, because {why}")
    return None


def _conflict(resource: KeystoneProject, project: Project, claim: Claim, label: str) -> Waiting:
    marker = marker_of(project)
    if marker is None:
        why = f"{label} already exists. Choose another name, or take it over by setting spec.mode to Adopt"
        return Waiting(ALREADY_EXISTS, why, after=POLL)

    if claim is Claim.KEPT:
        why = (
            f"{label} is kept with the data of a removed team, and nothing shows that this file is theirs. To take it"
            " over with its data and its users' direct roles, set spec.mode to Adopt. Otherwise choose another name"
        )
        return Waiting(ALREADY_EXISTS, why, after=POLL)

    if claim is Claim.OTHER_INSTALLATION:
        why = (
            f"{label} belongs to another Moorage installation. If this one replaces it, reclaim its backends or, if"
            f" there is none to reclaim, annotate {resource.spec.keystone_ref.label} with"
            f" {RECLAIM}={marker.installation}. Otherwise choose another name"
        )
        return Waiting(OTHER_INSTALLATION, why, after=POLL)

    why = (
        f"{label} belongs to KeystoneProject {owner_name(marker.owner)}; choose another name. If that resource"
        f" is lost, run `openstack project set --remove-tag {marker.owner} {project.id}`, and set spec.mode to Adopt"
    )
    return Waiting("OwnedByAnotherResource", why, after=POLL)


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

    for administrator, projects in projects_by_administrator.items():
        if len(projects) == 1:
            project = projects.pop()
            protected[project] = (
                f"the administrator with id {administrator} has the role admin on no other project. Revoke that role,"
                f" or give it on another project too; `openstack role assignment list --names --project {project}`"
                " shows the name"
            )

    if own := text_at(await identity.own_holder(), "project", "id"):
        protected[own] = "Moorage's own credential uses it"
    return protected


def why_protected(project: Project, protected: dict[str, str]) -> str:
    if folded(project.name) in RESERVED_PROJECTS:
        return "it has the name of the administrator's or the services' project"
    return protected.get(project.id, "")
