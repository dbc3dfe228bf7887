"""Find the project of a resource in Keystone, and check that the resource may have it."""

from collections import defaultdict
from dataclasses import replace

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
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .cloud import SHARED_FOR, Cloud
from .decide import RECORDING, attribute_changes, has_declared_name
from .decide_deletion import deletes_project
from .hierarchy import with_new_parent, with_own_parent
from .indices import BY_PROJECT_ID
from .inventory import INVENTORY, Inventory, read_inventory
from .markers import marker_of, owner_name
from .ownership import Claim, claim_to
from .services.decide import POLL
from .state import PARENT_NOT_FOUND, ProjectState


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
        return await with_new_parent(state, cloud, obj, inventory)

    state = replace(state, domain_id=found.domain_id)
    if refusal := await _refusal(state, cloud, obj, found):
        return replace(state, refusal=refusal)

    state = await with_own_parent(replace(state, found=found), cloud, found, inventory)
    return await _with_obstacles(state, identity, found)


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
    return stored is None or stored.reason in (*UNDECIDED, "DomainNotFound", PARENT_NOT_FOUND, RECORDING.reason)


async def _with_obstacles(state: ProjectState, identity: Identity, project: Project) -> ProjectState:
    """Find out why Keystone would refuse a write, so that a plan shows it. Keystone 30 crashes on a taken name."""
    resource = state.resource
    if not (state.terminating or has_declared_name(resource, project)):
        named = await identity.projects.named(project.domain_id, resource.project_name)
        state = replace(state, namesake=named if named and named.id != project.id else None)

    is_to_be_disabled = not state.is_adopted if state.terminating else resource.spec.enabled is False
    if (is_to_be_disabled and project.enabled) or (state.terminating and deletes_project(state)):
        children = [
            item for item in await identity.projects.search(parent_id=project.id) if item.parent_id == project.id
        ]
        enabled = sorted(item.name for item in children if item.enabled and project.enabled)
        state = replace(state, enabled_children=tuple(enabled), children=tuple(sorted(item.name for item in children)))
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
