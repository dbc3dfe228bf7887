"""Identity API calls for groups, roles, projects and role assignments."""

import asyncio
import shlex
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Final, Literal
from uuid import uuid4

from moorage.core.meta import JsonObject

from .administrators import with_implying_roles
from .all_assignments import ASSIGNMENTS, may_be_too_long, merged, scope_queries
from .directory import is_mapped_id
from .errors import IdentityError, IncompleteList, NotFound
from .names import folded
from .requests import Caller, member, quoted

_SCOPES_AT_ONCE: Final = 4


@dataclass(frozen=True, slots=True)
class Scope:
    kind: Literal["domain", "project", "system"]
    id: str
    inherited: bool = False


SYSTEM: Final = Scope("system", "all")


type HolderKind = Literal["group", "user"]


@dataclass(frozen=True, slots=True)
class Grant:
    """The role assignment of a group or a user, by IDs."""

    holder: str
    role: str
    scope: Scope
    kind: HolderKind = "group"

    @property
    def path(self) -> str:
        return role_path(self.kind, self.holder, self.role, self.scope)

    @property
    def removal_command(self) -> str:
        target = [f"--{self.scope.kind}", self.scope.id, *(["--inherited"] if self.scope.inherited else [])]
        return shlex.join(["openstack", "role", "remove", f"--{self.kind}", self.holder, *target, self.role])


def role_path(actor: HolderKind, id: str, role: str, scope: Scope) -> str:
    """Return the path by which the role of a user or group is granted and revoked."""
    target = "system" if scope.kind == "system" else f"{scope.kind}s/{quoted(scope.id)}"
    path = f"/{target}/{actor}s/{quoted(id)}/roles/{quoted(role)}"
    return f"/OS-INHERIT{path}/inherited_to_projects" if scope.inherited else path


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
        return bool(await self.find("group", id))

    async def find(self, kind: str, id: str) -> JsonObject:
        """Return a user, group, role, project or domain. It is empty if it does not exist."""
        try:
            return member(await self._caller.call("GET", f"/{kind}s/{quoted(id)}"), kind, "id")
        except NotFound:
            return {}

    async def directory_groups(self, domain: str, name: str) -> list[str]:
        """Return the ID of each group that the domain's directory finds by this name, which need not be unique."""
        groups = await self._caller.first_page("/groups", "groups", {"domain_id": domain, "name": name})
        ids = [str(item.get("id")) for item in groups]
        return [id for id in ids if is_mapped_id(id)]

    async def create_group(self, domain: str, name: str, description: str | None) -> str:
        """Create a group and return its ID. Raises Conflict if the name is taken."""
        desired: JsonObject = {"name": name, "domain_id": domain}
        if description is not None:
            desired["description"] = description
        response = await self._caller.call("POST", "/groups", body={"group": desired})
        return str(member(response, "group", "id")["id"])

    async def roles(self, needed: Collection[str] = ()) -> dict[str, str]:
        """Return the IDs of global roles by name.

        A `needed` name is looked up if Keystone truncates the list, or may take it for another spelling.
        """
        try:
            listed = await self._caller.pages("/roles", "roles", {})
        except IncompleteList:
            if not needed:
                raise
            return {name: id for name in needed if (id := await self._role(name))}

        found = _by_name(item for item in listed if not item.get("domain_id"))
        spellings = set(map(folded, found))
        others = [name for name in needed if name not in found and folded(name) in spellings]
        return found | {name: id for name in others if (id := await self._role(name))}

    async def _role(self, name: str) -> str:
        found = await self._caller.pages("/roles", "roles", {"name": name})
        return _named(
            (item for item in found if not item.get("domain_id") and folded(item["name"]) == folded(name)), name
        )

    async def inferences(self) -> list[JsonObject]:
        return await self._caller.pages("/role_inferences", "role_inferences", {})

    async def roles_implying(self, *groups: Collection[str]) -> list[set[str]]:
        """For each group of role names, return the IDs of those roles and of the roles that imply one."""
        roles = await self.roles([name for names in groups for name in names])
        inferences = await self.inferences()

        found = []
        for names in groups:
            wanted = set(map(folded, names))
            found.append(with_implying_roles((id for name, id in roles.items() if folded(name) in wanted), inferences))
        return found

    async def domain_role(self, domain: str, name: str) -> str:
        """Return a domain-specific role's ID, or "" if it does not exist."""
        return _named(await self._caller.pages("/roles", "roles", {"domain_id": domain, "name": name}), name)

    async def project(self, domain: str, name: str) -> str:
        """Return a project's ID, or "" if it does not exist."""
        return _named(await self._caller.pages("/projects", "projects", {"domain_id": domain, "name": name}), name)

    async def projects(self, domain: str) -> dict[str, str]:
        """Return a domain's project IDs by name."""
        return _by_name(await self._caller.pages("/projects", "projects", {"domain_id": domain}))

    # --- assignments

    async def grants_of(self, group: str, *, bypass_cache: bool = False) -> frozenset[Grant]:
        found = await self._assignments({"group.id": group} | (_uncached() if bypass_cache else {}))
        return frozenset(grant for grant in map(grant_in, found) if grant)

    async def grants_on(self, project: str) -> frozenset[Grant]:
        """Return the roles of both groups and users on a project."""
        found = map(any_grant_in, await self._assignments({"scope.project.id": project}))
        return frozenset(grant for grant in found if grant.scope.id == project)

    async def assignments_of_role(self, role: str) -> list[JsonObject]:
        return [item for item in await self._assignments({"role.id": role}) if item["role"]["id"] == role]

    async def assignments(self, *, rechecks_system: bool = True) -> list[JsonObject]:
        """Return all assignments of users and groups. Those on the system need a second request to be current."""
        try:
            found = await self._assignments({})
            if not rechecks_system:
                return found

            on_system = [item for item in await self._assignments(_uncached()) if "system" in item["scope"]]
            return merged([found, on_system])
        except IdentityError as error:
            if not may_be_too_long(error):
                raise

        domains = await self._caller.pages("/domains", "domains", {})
        queries = scope_queries(domains, await self._caller.pages("/projects", "projects", {}))

        lists: list[list[JsonObject]] = []
        for start in range(0, len(queries), _SCOPES_AT_ONCE):
            lists += await asyncio.gather(*map(self._assignments, queries[start : start + _SCOPES_AT_ONCE]))
        return merged(lists)

    async def _assignments(self, query: dict[str, str]) -> list[JsonObject]:
        return await self._caller.pages(ASSIGNMENTS, "role_assignments", query)

    async def grant(self, desired: Grant) -> None:
        """Grant a role idempotently. Raises NotFound if the group, role or scope does not exist."""
        await self._caller.call("PUT", desired.path)

    async def revoke(self, unwanted: Grant) -> None:
        """Revoke a role. Raises NotFound if it is not granted."""
        await self._caller.call("DELETE", unwanted.path)


def _uncached() -> dict[str, str]:
    """Return a filter that bypasses Keystone's cache, whose lists Keystone 25 keeps after a grant on the system.

    Keystone ignores any value of `scope.system` but "all", except in the key of its cache.
    """
    return {"scope.system": uuid4().hex}


def any_grant_in(item: JsonObject) -> Grant:
    """Parse a listed assignment."""
    kind: HolderKind = "group" if item.get("group") else "user"
    return Grant(str(item[kind]["id"]), str(item["role"]["id"]), scope_in(item["scope"]), kind)


def grant_in(item: JsonObject) -> Grant | None:
    """Parse a listed assignment, or return None if it is a user's."""
    return any_grant_in(item) if item.get("group") else None


def scope_in(scope: JsonObject) -> Scope:
    """Parse the scope of an assignment or a token."""
    inherited = bool(scope.get("OS-INHERIT:inherited_to"))
    if "project" in scope:
        return Scope("project", str(scope["project"].get("id")), inherited)
    if "domain" in scope:
        return Scope("domain", str(scope["domain"].get("id")), inherited)
    return SYSTEM


def _by_name(items: Iterable[JsonObject]) -> dict[str, str]:
    return {str(item["name"]): str(item["id"]) for item in items if "name" in item and "id" in item}


def _named(items: Iterable[JsonObject], name: str) -> str:
    """Return the ID for a name, or "". Prefer the exact spelling, but accept a case-insensitive database's match."""
    found = _by_name(items)
    return found.get(name) or next(iter(found.values()), "")
