"""Identity API calls for projects."""

from collections.abc import Mapping
from dataclasses import dataclass

from moorage.core.meta import JsonObject

from .errors import NotFound
from .requests import Caller, member, quoted


@dataclass(frozen=True, slots=True)
class Project:
    id: str
    name: str
    domain_id: str
    enabled: bool = True
    description: str = ""
    tags: tuple[str, ...] = ()
    parent_id: str = ""


class Projects:
    def __init__(self, caller: Caller) -> None:
        self._caller = caller

    async def search(self, **query: str) -> list[Project]:
        return [project_in(item) for item in await self._caller.pages("/projects", "projects", query)]

    async def get(self, id: str) -> Project | None:
        try:
            return await self._send("GET", id)
        except NotFound:
            return None

    async def named(self, domain: str, name: str) -> Project | None:
        """Find a project by name. Prefer the exact spelling, but accept a case-insensitive database's match."""
        found = await self.search(domain_id=domain, name=name)
        return next((item for item in found if item.name == name), found[0] if found else None)

    async def create(self, fields: Mapping[str, object]) -> Project:
        """Raises Conflict if the name is taken."""
        response = await self._caller.call("POST", "/projects", body={"project": dict(fields)})
        return project_in(member(response, "project", "id", "name"))

    async def update(self, id: str, changes: Mapping[str, object]) -> Project:
        """Raises Conflict if a new name is taken, and Forbidden when disabling a project with an enabled child."""
        return await self._send("PATCH", id, {"project": dict(changes)})

    async def delete(self, id: str) -> None:
        await self._caller.call("DELETE", f"/projects/{quoted(id)}")

    async def _send(self, method: str, id: str, body: JsonObject | None = None) -> Project:
        response = await self._caller.call(method, f"/projects/{quoted(id)}", body=body)
        return project_in(member(response, "project", "id", "name"))


def project_in(item: JsonObject) -> Project:
    return Project(
        item["id"],
        item["name"],
        item.get("domain_id") or "",
        bool(item.get("enabled", True)),
        item.get("description") or "",
        tuple(item.get("tags") or ()),
        item.get("parent_id") or "",
    )
