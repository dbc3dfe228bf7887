"""Identity API calls for groups, roles, projects and role assignments."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Literal

from moorage.core.meta import JsonObject

from .directory import is_mapped_id
from .errors import IncompleteList, NotFound
from .requests import Caller, member, quoted


@dataclass(frozen=True, slots=True)
class Scope:
    kind: Literal["domain", "project"]
    id: str


@dataclass(frozen=True, slots=True)
class Grant:
    """A group's direct role assignment, by IDs."""

    group: str
    role: str
    scope: Scope


class Access:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    async def groups(self, domain: str) -> dict[str, str]:
        """Return a domain's group IDs by name."""
        return _by_name(await self._caller.pages("/groups", "groups", {"domain_id": domain}))

    async def group(self, domain: str, name: str) -> str:
        """Return a group's ID, or "" if it does not exist."""
        return _named(await self._caller.pages("/groups", "groups", {"domain_id": domain, "name": name}), name)

    async def has_group(self, id: str) -> bool:
        try:
            return bool(await self._caller.call("GET", f"/groups/{quoted(id)}"))
        except NotFound:
            return False

    async def directory_groups(self, domain: str, name: str) -> list[str]:
        """Return the ID of each group that the domain's directory finds by this name, which need not be unique."""
        response = await self._caller.call("GET", "/groups", params=[("domain_id", domain), ("name", name)])
        ids = [str(item.get("id")) for item in response.get("groups") or () if isinstance(item, dict)]
        return [id for id in ids if is_mapped_id(id)]

    async def create_group(self, domain: str, name: str, description: str | None) -> str:
        """Create a group and return its ID. Raises Conflict if the name is taken."""
        desired: JsonObject = {"name": name, "domain_id": domain}
        if description is not None:
            desired["description"] = description
        response = await self._caller.call("POST", "/groups", body={"group": desired})
        return str(member(response, "group", "id")["id"])

    async def roles(self, needed: Collection[str] = ()) -> dict[str, str]:
        """Return the IDs of global roles by name. If Keystone truncates the list, look up the `needed` ones."""
        try:
            found = await self._caller.pages("/roles", "roles", {})
        except IncompleteList:
            if not needed:
                raise
            found = [role for name in needed for role in await self._caller.pages("/roles", "roles", {"name": name})]
        return _by_name(item for item in found if not item.get("domain_id"))

    async def has_domain_role(self, domain: str, name: str) -> bool:
        return name in _by_name(await self._caller.pages("/roles", "roles", {"domain_id": domain, "name": name}))

    async def project(self, domain: str, name: str) -> str:
        """Return a project's ID, or "" if it does not exist."""
        return _named(await self._caller.pages("/projects", "projects", {"domain_id": domain, "name": name}), name)

    async def projects(self, domain: str) -> dict[str, str]:
        """Return a domain's project IDs by name."""
        return _by_name(await self._caller.pages("/projects", "projects", {"domain_id": domain}))

    # --- assignments

    async def grants_of(self, group: str) -> frozenset[Grant]:
        return await self._grants({"group.id": group})

    async def grants_on(self, scope: Scope) -> frozenset[Grant]:
        return await self._grants({f"scope.{scope.kind}.id": scope.id})

    async def grants_below(self, domain: str) -> frozenset[Grant]:
        """Return the grants on all projects of a domain, but not on the domain itself.

        Keystone stores a domain as the root of its project tree.
        """
        return await self._grants({"scope.project.id": domain, "include_subtree": "true"})

    async def grants_with(self, role: str) -> tuple[frozenset[Grant], int]:
        """Return a role's group grants and its total number of assignments, including those of users."""
        found = await self._caller.pages("/role_assignments", "role_assignments", {"role.id": role})
        return frozenset(grant for grant in map(_grant, found) if grant), len(found)

    async def _grants(self, query: dict[str, str]) -> frozenset[Grant]:
        found = await self._caller.pages("/role_assignments", "role_assignments", query)
        return frozenset(grant for grant in map(_grant, found) if grant)

    async def grant(self, desired: Grant) -> None:
        """Grant a role idempotently. Raises NotFound if the group, role or scope does not exist."""
        await self._caller.call("PUT", _path(desired))

    async def revoke(self, unwanted: Grant) -> None:
        """Revoke a role. Raises NotFound if it is not granted."""
        await self._caller.call("DELETE", _path(unwanted))


def _path(grant: Grant) -> str:
    scope = grant.scope
    role = quoted(grant.role)
    return f"/{scope.kind}s/{quoted(scope.id)}/groups/{quoted(grant.group)}/roles/{role}"


def _grant(item: JsonObject) -> Grant | None:
    """Parse an assignment, ignoring user, system and inherited ones."""
    scope = item.get("scope") or {}
    group = (item.get("group") or {}).get("id")
    if not group or scope.get("OS-INHERIT:inherited_to"):
        return None
    role = str((item.get("role") or {}).get("id"))
    if "domain" in scope:
        return Grant(str(group), role, Scope("domain", str(scope["domain"].get("id"))))
    if "project" in scope:
        return Grant(str(group), role, Scope("project", str(scope["project"].get("id"))))
    return None


def _by_name(items: Iterable[JsonObject]) -> dict[str, str]:
    return {str(item["name"]): str(item["id"]) for item in items if "name" in item and "id" in item}


def _named(items: Iterable[JsonObject], name: str) -> str:
    """Prefer the exact spelling, but accept a case-insensitive database's match."""
    found = _by_name(items)
    return found.get(name) or next(iter(found.values()), "")
