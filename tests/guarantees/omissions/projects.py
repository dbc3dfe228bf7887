"""Projects, on the stub cloud. tests/e2e/teams removes and restores a file on the real services."""

from contextlib import asynccontextmanager

import pytest
from tests.keystone.external.harness import CLOUDS, REFERENCE
from tests.keystone.project.harness import PROJECTS, entry, in_hours, local_group, manifest, opened, user

from moorage.keystone.types.project import KIND
from moorage.kube.errors import Invalid

from .example import Example

EXPIRED = in_hours(-1)


class CreatedProject(Example):
    """`access` has the roles on the enabled project, and its volume types. It has a volume, so its deletion waits."""

    kind = KIND
    marks = (pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB"))
    spec = {
        "keystoneRef": REFERENCE,
        "domainName": "corp",
        "name": "Optics",
        "description": "The optics group",
        "deletionPolicy": "Retain",
        "parent": "physics",
        "tags": ["gpu"],
        "roleOwnership": "All",
        "groups": [
            entry("staff", "member", "reader"),
            entry("ops", "reader"),
            entry("ops") | {"expiresAt": EXPIRED},
            local_group("lab"),
        ],
        "users": [user(), user("contractor", expiresAt=EXPIRED)],
        "volumeTypes": ["nvme"],
    }

    def __init__(self, teams):
        self.teams = teams

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with opened(folder) as teams:
            teams.keystone.group("lab")
            for name in ("robot", "contractor"):
                teams.keystone.user(name)
            teams.add_project("physics")
            await teams.env.edit(
                "cloud", CLOUDS, projects={"allowedParents": [{"name": "physics", "domainName": "corp"}]}
            )

            example = cls(teams)
            await example.start()
            yield example

    async def start(self):
        await self.restore()
        self.project = self.teams.project("Optics")
        self.teams.openstack.contents["volumes", self.project["id"]] = ["thesis"]

    async def apply(self, spec):
        client = self.teams.env.client
        stored = await self.teams.stored()
        try:
            if stored:
                await client.replace(PROJECTS, stored | {"spec": spec})
            else:
                await client.create(PROJECTS, manifest(REFERENCE) | {"spec": spec})
        except Invalid:
            return False

        await self.teams.env.settle()
        return True

    async def delete(self):
        await self.teams.delete()

    async def restore(self):
        await super().restore()
        if await self.teams.reason() == "RoleWithheld":  # a user may have left while the project had no file
            await self.teams.force()

    async def access(self):
        if not self.project["enabled"]:
            return set()

        roles = {f"{group}: {role}" for group, role, _ in self.teams.granted()}
        roles |= {f"{name}: {role}" for name, role in self.teams.user_roles()}
        return roles | {name for name, _ in self.teams.openstack.access}

    async def data(self):
        return {id: project["name"] for id, project in self.teams.keystone.projects.items()}


class AdoptedProject(CreatedProject):
    spec = CreatedProject.spec | {"mode": "Adopt"}
    outlives_deletion = frozenset({"nvme"})

    async def start(self):
        self.teams.add_project("Optics", enabled=True, parent_id=self.teams.project("physics")["id"])
        (robot,) = (id for id, item in self.teams.keystone.users.items() if item["name"] == "robot")
        self.teams.give(robot, "member", "Optics")
        await super().start()


EXAMPLES = (CreatedProject, AdoptedProject)
UNJUDGED = {
    "KeystoneProject": {
        "a manifest with false admits nobody, and only a written true undoes it; see test_ownership.py": "enabled",
        "a limit is no permission, and a removed one is never raised; see test_services.py": """
            quotaClass quotas.volume quotas.compute quotas.network
        """,
    }
}
