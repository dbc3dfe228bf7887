"""Describe the roles on a project that no file gives, and find those that must never be revoked."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property, partial

from moorage.core.meta import JsonObject, status_of
from moorage.keystone.backend_settings.mappings.schema_version import declared_version
from moorage.keystone.mapping.direct_roles import DirectRole, Named, possible_sources
from moorage.keystone.mapping.rules import keystone_rules, with_project_domains
from moorage.keystone.project.cloud import FRESH_FOR, SHARED_FOR
from moorage.keystone.project.members import without_records
from moorage.keystone.roles.assignments import assignments_of, terms_of
from moorage.keystone.roles.expiry import expiries_of, key_of_role
from moorage.keystone.roles.last_administrator import is_service_account, protected_of
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.project import BackendGroup
from moorage.openstack.identity.access import Grant, Scope
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.names import folded
from moorage.openstack.identity.projects import Project

from .holders import RECHECKED_EVERY, Holders
from .state import OtherRole


def recorded_on(project: str, backends: Sequence[JsonObject]) -> Iterator[Grant]:
    """Yield the roles that backends have recorded. Parsing their whole status for each project would be too slow."""
    for backend in backends:
        for group in (status_of(backend).get("applied") or {}).get("groups") or ():
            for item in (*group.get("grants", ()), *group.get("extraGrants", ())):
                if item.get("projectID") == project:
                    scope = Scope("project", project, bool(item.get("inherited")))
                    yield Grant(group.get("id", ""), item["roleID"], scope)


def by_ids(grant: Grant) -> OtherRole:
    return OtherRole(grant, f"role {grant.role} of {grant.kind} {grant.holder}")


@dataclass(frozen=True)
class Examiner:
    """`groups` are the file's groups of backends, and `backends` are all of the Keystone's."""

    holders: Holders
    project: Project
    domain_name: str
    groups: Sequence[BackendGroup]
    backends: Sequence[JsonObject]
    now: datetime

    async def examine(self, grants: Sequence[Grant], *, may_revoke: bool) -> list[OtherRole]:
        """Leave out the roles that a manifest gives by name, because a backend's record may be lost or late."""
        others = []
        for grant in grants:
            try:
                other = await self._examine(grant, may_revoke=may_revoke)
            except IdentityError as error:
                other = by_ids(grant)._replace(spared=f"it cannot be checked: {error}", is_unchecked=True)
            others += [other] if other else []

        return await self._with_protection(others) if may_revoke else others

    async def _examine(self, grant: Grant, *, may_revoke: bool) -> OtherRole | None:
        holder = await self.holders.find(grant.kind, grant.holder)
        role = (await self.holders.find("role", grant.role)).get("name", grant.role)
        prefix = f"{'inherited ' if grant.scope.inherited else ''}role {role!r} of"
        if not holder:
            return OtherRole(grant, f"{prefix} {grant.kind} {grant.holder}", f"Keystone cannot find that {grant.kind}")

        domain = (await self.holders.find("domain", holder["domain_id"])).get("name", "")
        if any(self._gives(backend, grant, holder["name"], role) for backend in self._backends_of(domain)):
            return None

        spared = "it applies to the projects below" if grant.scope.inherited else ""
        if may_revoke and not spared and grant.kind == "user" and await self._is_service_account(holder):
            spared = "it is a service account's"
        return OtherRole(grant, f"{prefix} {grant.kind} {holder['name']!r} of domain {domain!r}", spared)

    def _backends_of(self, domain: str) -> Iterator[KeystoneIdentityBackend]:
        return (item for item in self._parsed if folded(item.spec.domain.name) == folded(domain))

    @cached_property
    def _parsed(self) -> list[KeystoneIdentityBackend]:
        return [*map(without_records, self.backends)]

    def _gives(self, backend: KeystoneIdentityBackend, grant: Grant, holder: str, role: str) -> bool:
        spec = backend.spec
        if grant.kind == "user":
            rules = with_project_domains(keystone_rules(spec.mappings), declared_version(spec), spec.domain.name)
            target = Named(self.project.name, self.project.id)
            domain = Named(self.domain_name, self.project.domain_id)
            held = DirectRole(Named(holder, ""), Named(role, ""), "project", target, domain, grant.scope.inherited)
            return any(possible_sources(rules, held))

        own = (group for group in self.groups if group.backend_ref.name == backend.metadata.name)
        given = {(key_of_role(group.name, name), False) for group in own for name in group.roles}

        ended = expiries_of(terms_of(spec), backend.status.expiries, self.now).ended
        here = key_of_role(self.domain_name, self.project.name)
        for item in assignments_of(spec):
            if item.project and key_of_role(item.project.domain, item.project.name) == here:
                given |= set() if item.expiry_key in ended else {(key_of_role(item.group, item.role), item.inherited)}
        return (key_of_role(holder, role), grant.scope.inherited) in given

    async def _is_service_account(self, user: JsonObject) -> bool:
        cloud = self.holders.cloud

        async def check() -> bool:
            assignments = await cloud.shared("all assignments", SHARED_FOR, cloud.identity.access.assignments)
            request = partial(is_service_account, cloud.identity, user, assignments)
            return await self.holders.guarded(user["domain_id"], request)

        return await cloud.shared(("service account", user["id"]), RECHECKED_EVERY, check)

    async def _with_protection(self, others: list[OtherRole]) -> list[OtherRole]:
        """Spare the last administrator. No resource can have the project of Moorage's own credential."""
        cloud = self.holders.cloud
        removed = {item.grant: "it" for item in others if not item.spared}
        if not removed:
            return others

        async def check() -> dict[Grant, str]:
            assignments = await cloud.shared("all assignments", FRESH_FOR, cloud.identity.access.assignments)
            return await protected_of(cloud.identity, removed, assignments)

        try:
            (admin_roles,) = await cloud.shared(
                "admin roles", SHARED_FOR, partial(cloud.identity.access.roles_implying, ["admin"])
            )
            removed = {grant: text for grant, text in removed.items() if grant.role in admin_roles}
            protected = await self.holders.guarded("", check) if removed else {}
        except IdentityError as error:
            why = f"it stays until another administrator is found: {error}"
            return [item._replace(spared=why, is_unchecked=True) if item.grant in removed else item for item in others]
        return [item._replace(spared=protected.get(item.grant, item.spared)) for item in others]
