"""Read the settings of existing projects, as the parts of a KeystoneProject that would change nothing."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from moorage.core.meta import JsonObject
from moorage.core.yamlwrite import OneLine
from moorage.keystone.backend_settings.markers import owner_of
from moorage.keystone.project import markers
from moorage.keystone.project.cloud import SHARED_FOR, Cloud
from moorage.keystone.project.lookup import why_protected
from moorage.keystone.project.membership.holders import RECHECKED_EVERY, Holders
from moorage.keystone.project.services.quotas import read_defaults, read_quota
from moorage.keystone.project.services.volume_types import read_types
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.roles.backend_groups import group_check
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import Service
from moorage.openstack.identity.access import Grant, HolderKind, any_grant_in
from moorage.openstack.identity.administrators import CLOUD_WIDE_ROLES
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.directory import is_mapped_id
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
    holders: Holders,
    drafts: Sequence[Draft],
    backends: Mapping[str, Sequence[KeystoneIdentityBackend]],
    allowed: AllowedRoles,
    keystone_label: str,
) -> None:
    """Add the roles of groups and users. `backends` are listed by the ID of their domain."""
    identity = holders.cloud.identity
    ids = await identity.access.roles()
    names = {id: name for name, id in ids.items()}
    (cloud_wide,) = await identity.access.roles_implying(CLOUD_WIDE_ROLES)

    by_project = defaultdict(list)
    for grant in map(any_grant_in, await identity.access.assignments(rechecks_system=False)):
        by_project[grant.scope.kind, grant.scope.id].append(grant)

    for draft in drafts:
        by_holder: dict[tuple[HolderKind, str, str, str], list[str]] = defaultdict(list)
        for grant in by_project["project", draft.project.id]:
            holder = await holders.find(grant.kind, grant.holder)
            role = names.get(grant.role, "")

            label = f"role {role or grant.role!r} of {grant.kind} {holder.get('name', grant.holder)!r}"
            if why := _why_not_declarable(grant, role, cloud_wide):
                owner = "only a backend's spec.groups" if grant.kind == "group" else "no file"
                draft.leave_out(label, f"{why}, so {owner} can declare it")
            elif not holder:
                draft.leave_out(label, f"Keystone cannot find that {grant.kind}. To revoke it: {grant.removal_command}")
            elif not allowed.allows_among(role, ids):
                draft.leave_out(label, f"{allowed.refusal(role, keystone_label)}. Then add it to this file")
            else:
                by_holder[grant.kind, holder["name"], holder["domain_id"], grant.holder].append(role)

        for (kind, name, domain, id), roles in sorted(by_holder.items()):
            label = f"the roles of {kind} {name!r}"
            source = await _source_of(holders, kind, await holders.find(kind, id), backends.get(domain, ()))
            if isinstance(source, str):
                draft.leave_out(label, source)
            else:
                draft.parts.append(Part(label, (f"{kind}s",), [OneLine(**source, roles=sorted(roles))]))


def _why_not_declarable(grant: Grant, global_role: str, cloud_wide: set[str]) -> str:
    if grant.role in cloud_wide:
        return "it reaches beyond the project"
    if grant.scope.inherited:
        return "it is inherited"
    return "" if global_role else "it is domain-specific"


async def _source_of(
    holders: Holders, kind: HolderKind, holder: JsonObject, backends: Sequence[KeystoneIdentityBackend]
) -> JsonObject | str:
    """Return the lines of an entry that lead to this holder, or why none do."""
    name, domain_id = holder["name"], holder["domain_id"]
    if kind == "group" and (backend := next((item for item in backends if not group_check(item)(name)), None)):
        return {"backendRef": {"name": backend.metadata.name}, "name": name}

    domain = await holders.find("domain", domain_id)
    if kind == "group":
        has_other_backend = not backends and owner_of(await holders.cloud.identity.domain(domain_id))
        if (
            is_mapped_id(holder["id"])
            or has_other_backend
            or any(item.spec.role_ownership == "All" for item in backends)
        ):
            return "no backend in the manifests has this group"
    elif [item["id"] for item in await holders.named(kind, domain_id, name, RECHECKED_EVERY)] != [holder["id"]]:
        return "that name does not single out the user"
    return {"name": name, "domainName": domain["name"]}


def add_place(draft: Draft, projects: Mapping[str, Project]) -> None:
    """Add the parent and the tags. `projects` are all of the cloud's, by ID."""
    if parent := projects.get(draft.project.parent_id):
        draft.parts.append(Part("the parent", ("parent",), parent.name))
    draft.parts += (Part(f"tag {tag!r}", ("tags",), [tag]) for tag in sorted(draft.project.tags))


async def add_quotas(
    cloud: Cloud, draft: Draft, service: Service, endpoints: Sequence[Endpoint], always: Collection[str] = ()
) -> None:
    """Add the limits that differ from the defaults, and those of `always`. A file's limit applies in every region."""
    quotas = [await read_quota(cloud, service, endpoint, draft.project.id) for endpoint in endpoints]

    changed: set[str] = set()
    for quota in quotas:
        defaults = await read_defaults(cloud, service, quota.endpoint)
        changed |= {key for key, limit in quota.limits.items() if key in always or limit != defaults.get(key, limit)}

    for key in sorted(changed):
        label = f"the {service} quota {key}"
        limit, *others = {quota.limits[key] for quota in quotas if key in quota.limits}
        if others:
            draft.leave_out(label, "it differs between regions")
        else:
            draft.parts.append(Part(label, ("quotas", service, key), limit))


async def common_defaults(
    cloud: Cloud, service: Service, endpoints: Sequence[Endpoint], keys: Collection[str]
) -> dict[str, int]:
    """Return the defaults of those keys on which all regions agree."""
    first, *others = [await read_defaults(cloud, service, endpoint) for endpoint in endpoints]
    return {
        key: first[key] for key in sorted(first) if key in keys and all(item.get(key) == first[key] for item in others)
    }


async def add_volume_types(cloud: Cloud, draft: Draft, endpoints: Sequence[Endpoint]) -> None:
    types = [item for at in endpoints for item in await read_types(cloud, at, draft.project.id, None, SHARED_FOR)]
    private = [item for item in types if not item.is_public and not item.is_removed]

    for name in sorted({item.name for item in private if item.has_access}):
        label = f"volume type {name!r}"
        if all(item.has_access for item in private if item.name == name):
            draft.parts.append(Part(label, ("volumeTypes",), [name]))
        else:
            draft.leave_out(label, "the project can use it only in some regions")
