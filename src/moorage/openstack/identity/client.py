"""An asynchronous client for Keystone's Identity API v3. Failed requests raise an IdentityError."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorage.core.meta import JsonObject

from .access import Access
from .directory import Directory
from .errors import Conflict, IdentityError, NotFound, Unauthorized
from .federation import Federation
from .projects import Projects
from .requests import Caller, member, quoted
from .tokens import Login, Tokens

__all__ = [
    "Conflict",
    "Domain",
    "Identity",
    "IdentityError",
    "Login",
    "NotFound",
    "Tokens",
    "Unauthorized",
]


@dataclass(frozen=True, slots=True)
class Domain:
    id: str
    name: str
    enabled: bool
    description: str = ""
    tags: tuple[str, ...] = ()
    immutable: bool = False


class Identity(Caller):
    """A client for one Keystone and one login."""

    @property
    def federation(self) -> Federation:
        """Identity providers, mappings and protocols."""
        return Federation(self)

    @property
    def access(self) -> Access:
        """Groups, roles, projects and role assignments."""
        return Access(self)

    @property
    def projects(self) -> Projects:
        return Projects(self)

    @property
    def directory(self) -> Directory:
        """Domain configurations and users."""
        return Directory(self)

    async def domain(self, id: str) -> Domain | None:
        try:
            response = await self.call("GET", f"/domains/{quoted(id)}")
        except NotFound:
            return None
        return _domain(response)

    async def domain_named(self, name: str) -> Domain | None:
        """Find a domain by name. Prefer the exact spelling, but accept a case-insensitive database's match."""
        found = [_domain({"domain": item}) for item in await self.pages("/domains", "domains", {"name": name})]
        return next((item for item in found if item.name == name), found[0] if found else None)

    async def create_domain(self, name: str, *, id: str, description: str | None, tags: Sequence[str] = ()) -> Domain:
        """Create an enabled domain with an ID of 32 hex digits. Raises Conflict if the name or ID is taken."""
        desired: JsonObject = {"name": name, "enabled": True, "explicit_domain_id": id}
        if description is not None:
            desired["description"] = description
        if tags:
            desired["tags"] = list(tags)
        return _domain(await self.call("POST", "/domains", body={"domain": desired}))

    async def create_disabled_domain(self, name: str, description: str) -> Domain:
        body = {"domain": {"name": name, "enabled": False, "description": description}}
        return _domain(await self.call("POST", "/domains", body=body))

    async def update_domain(self, id: str, changes: Mapping[str, str | bool]) -> Domain:
        """Change the name, description or enabled flag. Raises NotFound if the domain does not exist."""
        return _domain(await self.call("PATCH", f"/domains/{quoted(id)}", body={"domain": dict(changes)}))

    async def set_domain_tags(self, id: str, tags: Sequence[str]) -> Domain:
        return _domain(await self.call("PATCH", f"/domains/{quoted(id)}", body={"domain": {"tags": list(tags)}}))

    async def delete_domain(self, id: str) -> None:
        """Delete a domain and its identity providers. Raises Forbidden if it is enabled, or NotFound if it is gone."""
        await self.call("DELETE", f"/domains/{quoted(id)}")


def _domain(response: JsonObject) -> Domain:
    item = member(response, "domain", "id", "name")
    return Domain(
        item["id"],
        item["name"],
        bool(item.get("enabled", True)),
        str(item.get("description") or ""),
        tuple(map(str, item.get("tags") or ())),
        bool((item.get("options") or {}).get("immutable")),
    )
