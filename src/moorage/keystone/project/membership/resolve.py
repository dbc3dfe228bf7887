"""Resolve the entries that a project grants by itself to IDs, or explain what keeps each from being granted."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from typing import Final

from moorage.core.health import health_of
from moorage.core.meta import JsonObject, is_terminating, key_of, text_at
from moorage.keystone.project.cloud import SHARED_FOR
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.roles.backend_groups import group_check
from moorage.keystone.roles.project_members import FileRole
from moorage.keystone.roles.project_roles import REQUEST_FAILED
from moorage.keystone.roles.state import GROUP_NOT_FOUND, ROLE_REFUSED, Obstacle, role_obstacle
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import DirectRole
from moorage.openstack.identity.access import Grant, Scope
from moorage.openstack.identity.administrators import CLOUD_WIDE_ROLES
from moorage.openstack.identity.directory import is_mapped_id
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.names import folded

from .direct_roles import Resolved, entry_of, grant_of
from .holders import RECHECKED_EVERY, Holders

USER_NOT_FOUND: Final = "UserNotFound"
USER_AMBIGUOUS: Final = "UserAmbiguous"
GROUP_HAS_BACKEND: Final = "GroupHasBackend"


@dataclass(frozen=True)
class Resolver:
    """`backends` are all of the Keystone's, and `existing` are the roles on the project."""

    holders: Holders
    project: str
    existing: frozenset[Grant]
    backends: Sequence[JsonObject]
    allowed: AllowedRoles
    keystone_label: str

    async def resolve(self, entries: Sequence[FileRole], stored: Sequence[DirectRole]) -> dict[str, Resolved]:
        """Raises IdentityError if the roles cannot be read. The failed lookup of a holder is only their obstacle."""
        if not entries:
            return {}

        cloud = self.holders.cloud
        names = frozenset(entry.role for entry in entries)
        roles = await cloud.shared("roles", SHARED_FOR, partial(cloud.identity.access.roles, self.allowed.names))
        if not names <= roles.keys():
            roles = await cloud.identity.access.roles(names)

        implying = partial(cloud.identity.access.roles_implying, CLOUD_WIDE_ROLES)
        (cloud_wide,) = await cloud.shared("cloud-wide roles", SHARED_FOR, implying)

        records = {entry_of(record).key: record for record in reversed(stored)}
        resolved = {}
        for entry in entries:
            try:
                resolved[entry.key] = await self._resolve(entry, records.get(entry.key), roles, cloud_wide)
            except IdentityError as error:
                resolved[entry.key] = _failed(entry, str(error))
        return resolved

    async def _resolve(
        self, entry: FileRole, record: DirectRole | None, roles: Mapping[str, str], cloud_wide: set[str]
    ) -> Resolved:
        if obstacle := role_obstacle(entry.role, roles.get(entry.role), cloud_wide):
            return Resolved(obstacle=_at(entry, *obstacle), must_end=obstacle.reason == ROLE_REFUSED)

        refusal = None
        if not self.allowed.allows_among(entry.role, roles):
            refusal = _at(entry, ROLE_REFUSED, self.allowed.refusal(entry.role, self.keystone_label))
            if record and record.consented:
                return Resolved(obstacle=refusal, must_end=True)

        is_in_effect = record is not None and grant_of(record, self.project) in self.existing
        holder = await self._holder(entry, record, RECHECKED_EVERY if is_in_effect else SHARED_FOR)
        if isinstance(holder, Resolved):
            return holder

        grant = Grant(holder, roles[entry.role], Scope("project", self.project), entry.kind)
        if refusal and grant not in self.existing:
            return Resolved(obstacle=refusal)
        return Resolved(grant, is_consented=self.allowed.is_consented(entry.role))

    async def _holder(self, entry: FileRole, record: DirectRole | None, max_age: timedelta) -> str | Resolved:
        """Return the ID of the entry's user or group, or why there is none."""
        backends = [obj for obj in self.backends if folded(_domain_of(obj)) == folded(entry.domain)]
        if entry.kind == "group" and (owner := next(filter(partial(_has_group, entry.name), backends), None)):
            fix = f"Write backendRef: {{name: {key_of(owner).name}}} in place of domainName"
            return Resolved(obstacle=_at(entry, GROUP_HAS_BACKEND, f"{entry.holder} belongs to a backend. {fix}"))
        if failing := next((obj for obj in backends if obj["spec"].get("ldap") and health_of(obj).is_failing), None):
            return _failed(entry, f"backend {key_of(failing).name} reports {health_of(failing).reason}")

        domain = await self.holders.domain_id(entry.domain)
        found = await self.holders.named(entry.kind, domain, entry.name, max_age) if domain else []
        ids = [item["id"] for item in found]
        if record and record.id in ids:
            ids = [record.id]

        if not ids:
            return await self._missing(entry, record, domain)
        if entry.kind == "group" and is_mapped_id(ids[0]):
            why = f"{entry.holder} is in a directory. Declare a backend for its domain, and name that in backendRef"
            return Resolved(obstacle=_at(entry, GROUP_NOT_FOUND, why))
        if len(ids) > 1:
            why = f"domain {entry.domain!r} has several users called {entry.name!r}, so none gets the role. Use a group"
            return Resolved(obstacle=_at(entry, USER_AMBIGUOUS, why))
        return str(ids[0])

    async def _missing(self, entry: FileRole, record: DirectRole | None, domain: str) -> Resolved:
        """Keystone keeps the roles of a directory's deleted user, and the next owner of that name would have them."""
        reason = USER_NOT_FOUND if entry.kind == "user" else GROUP_NOT_FOUND
        why = f"Keystone has no {entry.holder}" if domain else f"Keystone has no domain {entry.domain!r}"
        fix = "Correct or delete the entry"
        if entry.kind == "user":
            fix += ". A user of single sign-on exists after their first login"

        must_end = False
        if record and record.id and domain and grant_of(record, self.project) in self.existing:
            if holder := await self.holders.find(entry.kind, record.id, timedelta()):
                fix = f"The {entry.kind} with this role is called {holder['name']!r}. Write that name"
            else:
                must_end = entry.kind == "user" and await self.holders.has_others(domain)
        return Resolved(obstacle=_at(entry, reason, f"{why}. {fix}"), must_end=must_end)


def _at(entry: FileRole, reason: str, message: str) -> Obstacle:
    return Obstacle(reason, f"{entry.path}: {message}")


def _failed(entry: FileRole, why: str) -> Resolved:
    return Resolved(obstacle=_at(entry, REQUEST_FAILED, f"{entry.holder} cannot be looked up: {why}"))


def _domain_of(backend: JsonObject) -> str:
    return text_at(backend, "spec", "domain", "name")


def _has_group(name: str, backend: JsonObject) -> bool:
    """Whether the backend could grant or revoke the roles of this group of its domain."""
    if is_terminating(backend):
        return False

    parsed = BACKEND.parse(backend)
    return parsed.spec.role_ownership == "All" or bool(parsed.status.owns_roles) or not group_check(parsed)(name)
