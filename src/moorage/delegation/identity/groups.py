"""Read a user's groups, and the roles that groups have on a project."""

from collections import defaultdict

from pydantic import Field

from moorage.delegation.errors import Unavailable
from moorage.delegation.models import Record
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import NotFound
from moorage.openstack.identity.requests import quoted

from .models import Membership, Reference, is_complete
from .projects import RequestGuard


class _Memberships(Record):
    groups: list[Membership]


class _Scope(Record):
    inherited_to: str | None = Field(None, alias="OS-INHERIT:inherited_to")


class _Assignment(Record):
    role: Reference
    scope: _Scope
    group: Reference | None = None


class _Assignments(Record):
    role_assignments: list[_Assignment]


class _Parent(Record):
    parent_id: str | None


class Groups:
    def __init__(self, client: Identity, guard: RequestGuard) -> None:
        self._client = client
        self._guard = guard

    async def memberships(self, user_id: str) -> list[Membership] | None:
        """Return None if the list is incomplete."""
        async with self._guard():
            try:
                body = await self._client.call("GET", f"/users/{quoted(user_id)}/groups")
            except NotFound:
                return []

            return _Memberships.model_validate(body).groups if is_complete(body) else None

    async def roles_on(self, project_id: str, domain_id: str) -> dict[str, set[str]]:
        """Return role IDs by group ID, including inherited roles but not implied ones.

        Keystone's effective assignments cannot be used, because they leave out a group without permanent members.
        """
        own = await self._assignments("scope.project.id", project_id, inherited=False)
        inherited = await self._assignments("scope.domain.id", domain_id, inherited=True)
        for ancestor_id in await self._ancestors(project_id, domain_id):
            inherited += await self._assignments("scope.project.id", ancestor_id, inherited=True)

        roles = defaultdict(set)
        for row in own + inherited:
            if row.group:
                roles[row.group.id].add(row.role.id)
        return roles

    async def _assignments(self, scope: str, scope_id: str, *, inherited: bool) -> list[_Assignment]:
        async with self._guard():
            body = await self._client.call("GET", "/role_assignments", params=[(scope, scope_id)])
            rows = _Assignments.model_validate(body).role_assignments

        if not is_complete(body):
            raise Unavailable("Keystone", "GET /role_assignments did not return a complete list")
        return [row for row in rows if bool(row.scope.inherited_to) == inherited]

    async def _ancestors(self, project_id: str, domain_id: str) -> list[str]:
        async with self._guard():
            body = await self._client.call("GET", f"/projects/{quoted(project_id)}")
            parent_id = _Parent.model_validate(body.get("project")).parent_id

        if parent_id is None or parent_id == domain_id:
            return []
        return [parent_id, *await self._ancestors(parent_id, domain_id)]
