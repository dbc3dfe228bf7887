"""Use declared volume types as the administrator, and as a member who has no access to private ones."""

from dataclasses import dataclass

from tests.e2e.cinder.deployment import BACKEND
from tests.e2e.cinder.volume_api import eventually, volume_api
from tests.e2e.cloud import holds

from moorage.demo.openstack import log_in, log_in_as_admin

ANY_STATUS = range(200, 500)
_PASSWORD = "Long-enough-1"


@dataclass
class Team:
    """A new project with one member. `admin` and `member` call Cinder."""

    api: object
    project: str
    admin: object
    member: object

    @classmethod
    async def create(cls, api, name):
        keystone = await log_in_as_admin(await api.url())
        project = await keystone.create("project", name=name)
        user = await keystone.create("user", name=name, password=_PASSWORD)
        await keystone.call(
            "PUT", f"/projects/{project}/users/{user}/roles/{await keystone.find('roles', 'name=member')}"
        )

        member = await log_in(keystone.url, name, _PASSWORD, "Default", {"project": {"id": project}})
        return cls(api, project, await volume_api(api, keystone.token), await volume_api(api, member.token))

    async def declare(self, backend, types):
        await self.api.client.patch(BACKEND, self.api.key(backend), {"spec": {"volumeTypes": types}})
        await self.api.until(BACKEND, backend, holds("Ready"), limit=90)

    async def type_named(self, name):
        listed = (await self.admin("GET", "/types?is_public=None"))["volume_types"]
        return next((item for item in listed if item["name"] == name), None)

    async def until_type(self, name, check):
        async def passes():
            return check(await self.type_named(name))

        await eventually(passes)

    async def allow(self, name):
        path = f"/types/{(await self.type_named(name))['id']}/action"
        await self.admin("POST", path, {"addProjectAccess": {"project": self.project}})

    async def new_volume(self, **fields):
        """Return the member's new volume as the administrator sees it, or None if the API refuses it."""
        response = await self.member("POST", "/volumes", {"volume": {"size": 1, **fields}}, ANY_STATUS)
        return await self.settled(response["volume"]["id"]) if "volume" in response else None

    async def settled(self, id, kind="volume"):
        shown = {}

        async def has_settled():
            shown.update((await self.admin("GET", f"/{kind}s/{id}"))[kind])
            return shown["status"].startswith(("available", "error"))

        await eventually(has_settled)
        return shown

    async def delete(self, *volumes):
        for volume in volumes:
            await self.member("DELETE", f"/volumes/{volume['id']}?cascade=true")

        async def are_gone():
            left = {item["id"] for item in (await self.member("GET", "/volumes"))["volumes"]}
            return left.isdisjoint(volume["id"] for volume in volumes)

        await eventually(are_gone)


def backend_of(volume):
    return (volume["os-vol-host-attr:host"] or "").partition("#")[2]
