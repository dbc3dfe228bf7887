"""Read the settings of existing projects, as the parts of a KeystoneProject that would change nothing."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.core.yamlwrite import OneLine
from moorage.keystone.backend.reconcile.roles.project_entries import group_check
from moorage.keystone.project import markers
from moorage.keystone.project.cloud import SHARED_FOR, Cloud
from moorage.keystone.project.lookup import why_protected
from moorage.keystone.project.services.quotas import read_defaults, read_quota
from moorage.keystone.project.services.volume_types import read_types
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import Service
from moorage.openstack.identity.access import scope_in
from moorage.openstack.identity.administrators import CLOUD_WIDE_ROLES
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

_SERVICE_DOMAINS: Final = ("heat", "heat_stack", "heat_user_domain", "magnum")
"""The names that deployment tools give to the domains of Heat and Magnum."""
_STACK_PROJECT: Final = "Heat stack user project"
"""The description of each project that Heat creates for a stack."""


class Part(NamedTuple):
    """One value below `spec`. A list is appended to the list that is already at its path."""

    label: str
    path: tuple[str, ...]
    value: object


@dataclass
class Draft:
    """One project's settings. `notes` describe those that its file does not declare."""

    project: Project
    domain: str
    parts: list[Part] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def __str__(self) -> str:
        return f"project {self.project.name!r} of domain {self.domain!r}"

    def leave_out(self, label: str, why: str) -> None:
        self.notes.append(f"not imported: {label}: {why}")


def why_not_ordinary(draft: Draft, protected: dict[str, str]) -> str:
    if tag := markers.owner_tag_of(draft.project):
        return f"Moorage created it for KeystoneProject {markers.owner_name(tag)}"
    if folded(draft.domain) in _SERVICE_DOMAINS or draft.project.description == _STACK_PROJECT:
        return "it belongs to Heat or Magnum"
    return why_protected(draft.project, protected)


async def add_roles(
    identity: Identity,
    drafts: Sequence[Draft],
    backends: Mapping[str, Sequence[KeystoneIdentityBackend]],
    allowed: AllowedRoles,
    keystone_label: str,
) -> None:
    """Add the roles of groups. `backends` are listed by the ID of their domain."""
    ids = await identity.access.roles()
    names = {id: name for name, id in ids.items()}
    (cloud_wide,) = await identity.access.roles_implying(CLOUD_WIDE_ROLES)

    by_project = defaultdict(list)
    for item in await identity.access.assignments():
        by_project[item["scope"].get("project", {}).get("id")].append(item)

    for draft in drafts:
        assignments = by_project[draft.project.id]
        if direct := sum("user" in item for item in assignments):
            listing = f"openstack role assignment list --names --project {draft.project.id}"
            draft.leave_out(f"direct roles of users ({direct})", f"a file lists only groups. See `{listing}`")

        by_group = defaultdict(list)
        for item in (item for item in assignments if "group" in item):
            id = item["group"]["id"]
            group = await identity.access.find("group", id)
            role = names.get(item["role"]["id"], "")

            label = f"role {role or item['role']['id']!r} of group {group.get('name', id)!r}"
            if why := _why_not_declarable(item, role, cloud_wide):
                draft.leave_out(label, f"{why}, so only a backend's spec.groups can declare it")
            elif not allowed.allows_among(role, ids):
                draft.leave_out(label, f"{allowed.refusal(role, keystone_label)}. Then add it to this file")
            else:
                by_group[group.get("name", id), group.get("domain_id", "")].append(role)

        for (name, domain), roles in sorted(by_group.items()):
            _add_group(draft, name, sorted(roles), backends.get(domain, ()))


def _why_not_declarable(assignment: JsonObject, global_role: str, cloud_wide: set[str]) -> str:
    if assignment["role"]["id"] in cloud_wide:
        return "it reaches beyond the project"
    if scope_in(assignment["scope"]).inherited:
        return "it is inherited"
    return "" if global_role else "it is domain-specific"


def _add_group(draft: Draft, name: str, roles: list[str], backends: Sequence[KeystoneIdentityBackend]) -> None:
    label = f"the roles of group {name!r}"
    backend = next((item for item in backends if not group_check(item)(name)), None)
    if backend is None:
        draft.leave_out(label, "no backend in the manifests has this group")
        return

    entry = OneLine(backendRef={"name": backend.metadata.name}, name=name, roles=roles)
    draft.parts.append(Part(label, ("groups",), [entry]))


async def add_quotas(cloud: Cloud, draft: Draft, service: Service, endpoints: Sequence[Endpoint]) -> None:
    """Add the limits that differ from the defaults. A file's limit applies in every region."""
    quotas = [await read_quota(cloud, service, endpoint, draft.project.id) for endpoint in endpoints]

    changed: set[str] = set()
    for quota in quotas:
        defaults = await read_defaults(cloud, service, quota.endpoint)
        changed |= {key for key, limit in quota.limits.items() if limit != defaults.get(key, limit)}

    for key in sorted(changed):
        label = f"the {service} quota {key}"
        limit, *others = {quota.limits[key] for quota in quotas if key in quota.limits}
        if others:
            draft.leave_out(label, "it differs between regions")
        else:
            draft.parts.append(Part(label, ("quotas", service, key), limit))


async def add_volume_types(cloud: Cloud, draft: Draft, endpoints: Sequence[Endpoint]) -> None:
    types = [item for at in endpoints for item in await read_types(cloud, at, draft.project.id, None, SHARED_FOR)]
    private = [item for item in types if not item.is_public and not item.is_removed]

    for name in sorted({item.name for item in private if item.has_access}):
        label = f"volume type {name!r}"
        if all(item.has_access for item in private if item.name == name):
            draft.parts.append(Part(label, ("volumeTypes",), [name]))
        else:
            draft.leave_out(label, "the project can use it only in some regions")
