"""Ask Keystone for a provider's mapping, and for the objects that a mapped login refers to. Nothing is written."""

from dataclasses import dataclass, field, replace
from urllib.parse import quote

from moorage.core.meta import JsonObject
from moorage.keystone.access.accounts import rules_in_effect
from moorage.keystone.login.cloud import projects_named, read_access, read_assignments
from moorage.keystone.login.facts import Access, Assignment, Project
from moorage.keystone.mapping.engine import Mapped
from moorage.keystone.mapping.rules import revokes_roles
from moorage.openstack.identity.client import Domain, Identity
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.requests import member, quoted

from .facts import Account, Registration, UserState


async def read_registration(identity: Identity, provider_id: str, protocol_id: str) -> Registration | None:
    """Return None if the provider is disabled, or it, its protocol or its mapping is missing."""
    provider = await identity.federation.provider(provider_id)
    if provider is None or not provider.enabled:
        return None

    protocols = {item.id: item for item in await identity.federation.protocols(provider_id)}
    if protocol_id not in protocols:
        return None

    mapping = await identity.federation.mapping(protocols[protocol_id].mapping_id)
    return Registration(provider.domain_id, mapping) if mapping else None


@dataclass
class AccountReader:
    """Reads one account. The names of the required project and its domain may be ""."""

    identity: Identity
    provider: str
    protocol: str
    registration: Registration
    mapped: Mapped
    project: str
    project_domain: str
    _domains: dict[str, Domain | None] = field(default_factory=dict)
    _ignored_groups: list[str] = field(default_factory=list)
    _faults: list[str] = field(default_factory=list)

    async def read(self) -> Account:
        domain = await self._domain(self.mapped.user.get("domain"))
        if domain is None:
            return Account(UserState.DOMAIN_MISSING)
        if not domain.enabled:
            return Account(UserState.DOMAIN_DISABLED)

        is_local = self.mapped.user["type"] == "local"
        user = await (self._local_user(domain) if is_local else self._shadow_user(domain))
        if user is None and is_local:
            return Account(UserState.MISSING)

        id = str(user["id"]) if user else ""
        if user and not user.get("enabled", True):
            return Account(UserState.DISABLED, id)
        if user and not self._meets_multi_factor_rules(user):
            return Account(UserState.NEEDS_OTHER_METHOD, id)
        if is_local:  # Keystone ignores the mapped groups and projects
            return Account(UserState.ENABLED, id, await read_access(self.identity, domain.id, id, self.project, ()))

        # Memberships that expire come from earlier logins, and this one replaces them.
        current = await self.identity.first_page(f"/users/{quoted(id)}/groups", "groups", {}) if user else []
        permanent = {item["id"]: item["name"] for item in current if not item.get("membership_expires_at")}
        groups = permanent | await self._mapped_groups()
        former = tuple(item["name"] for item in current if item["id"] not in groups)

        access = await self._mapped_access(id, groups)
        state = UserState.ENABLED if user else UserState.NEW
        return Account(state, id, access, tuple(self._ignored_groups), tuple(self._faults), former)

    def _meets_multi_factor_rules(self, user: JsonObject) -> bool:
        # The login's only authentication method is its protocol.
        rules = rules_in_effect(user)
        return not rules or (self.protocol,) in rules

    async def _domain(self, reference: JsonObject | None) -> Domain | None:
        reference = reference or {"id": self.registration.domain_id}
        key = repr(reference)

        if key not in self._domains:
            if id := reference.get("id"):
                self._domains[key] = await self.identity.domain(str(id))
            else:
                self._domains[key] = await self.identity.domain_named(str(reference.get("name")))
        return self._domains[key]

    async def _local_user(self, domain: Domain) -> JsonObject | None:
        if name := self.mapped.user.get("name"):
            return await self._first_user({"domain_id": domain.id, "name": name})
        return await self._get("user", self.mapped.user["id"])

    async def _shadow_user(self, domain: Domain) -> JsonObject | None:
        """Find the user that Keystone stored for this federated identity, or return None.

        Keystone stores the unique ID percent-encoded.
        """
        unique_id = quote(self.mapped.user.get("id") or self.mapped.user["name"])
        query = {"domain_id": domain.id, "idp_id": self.provider, "protocol_id": self.protocol, "unique_id": unique_id}
        return await self._first_user(query)

    async def _first_user(self, query: dict[str, str]) -> JsonObject | None:
        return next(iter(await self.identity.first_page("/users", "users", query)), None)

    async def _get(self, kind: str, id: str) -> JsonObject | None:
        try:
            return member(await self.identity.call("GET", f"/{kind}s/{quoted(id)}"), kind)
        except NotFound:
            return None

    async def _mapped_access(self, user: str, groups: dict[str, str]) -> Access:
        assignments = await self._direct_assignments(user)
        for group in groups:
            assignments += await read_assignments(self.identity, {"group.id": group})

        projects = await self._required_projects()
        assignments += await self._inherited(assignments, projects)
        for entry in self.mapped.projects:
            granted = await self._project_assignments(entry)
            assignments += granted
            if granted and entry["name"] == self.project and all(item.id != granted[0].project_id for item in projects):
                projects.append(Project(granted[0].project_id, enabled=True))

        return Access(tuple(groups.values()), tuple(assignments), tuple(projects))

    async def _required_projects(self) -> list[Project]:
        projects = list(await projects_named(self.identity, self.project))
        if not self.project_domain:
            return projects

        domain = await self._domain({"name": self.project_domain})
        id = await self.identity.access.project(domain.id, self.project) if domain else ""
        return [item for item in projects if item.id == id]

    async def _mapped_groups(self) -> dict[str, str]:
        """Return names by ID."""
        found = {}
        for id in map(str, self.mapped.group_ids):
            if group := await self._get("group", id):
                found[id] = group["name"]
            else:
                self._faults.append(f'no group has the mapped ID "{id}"')

        for entry in {repr(item): item for item in self.mapped.group_names}.values():
            name = str(entry["name"])
            domain = await self._domain(entry["domain"])
            if domain is None:
                self._faults.append(f'the domain of the group "{name}" does not exist')
            elif name and (id := await self.identity.access.group(domain.id, name)):
                found[id] = name
            elif name:
                self._ignored_groups.append(name)
        return found

    async def _direct_assignments(self, user: str) -> list[Assignment]:
        assignments = await read_assignments(self.identity, {"user.id": user}) if user else []
        if not revokes_roles(self.registration.mapping.version):
            return assignments

        # The login tries to remove a role that is inherited from a project, but looks for it among the direct ones.
        for item in assignments:
            if item.inherited_from and not await self._domain({"id": item.inherited_from}):
                self._faults.append(f"schema 3.0 cannot remove the user's inherited role {item.role} on {item.scope}")
        return [item for item in assignments if not item.project_id]

    async def _inherited(self, assignments: list[Assignment], projects: list[Project]) -> list[Assignment]:
        """Apply inherited assignments to the required projects. Keystone does that only for a user who exists."""
        inherited = [item for item in assignments if item.inherited_from]
        found = []
        for project in projects if inherited else ():
            ancestor = await self._get("project", project.id)
            while ancestor and (parent := ancestor.get("parent_id")):
                found += [replace(item, project_id=project.id) for item in inherited if item.inherited_from == parent]
                ancestor = await self._get("project", parent)
        return found

    async def _project_assignments(self, entry: JsonObject) -> list[Assignment]:
        """Return the assignments that a mapped project grants, and record a missing domain or role as a fault.

        The login creates a project that is missing, so until then its description serves as its ID.
        """
        domain = await self._domain(entry.get("domain"))
        if domain is None:
            self._faults.append(f'the domain of the project "{entry["name"]}" does not exist')
            return []

        roles = [role["name"] for role in entry.get("roles", ())]
        existing = await self.identity.access.roles(roles)
        self._faults += [f'the mapped role "{role}" does not exist' for role in roles if role not in existing]

        scope = f"project {entry['name']} of domain {domain.name}"
        id = await self.identity.access.project(domain.id, entry["name"]) or scope
        return [Assignment(role, scope, id, source="from a mapping rule") for role in roles]
