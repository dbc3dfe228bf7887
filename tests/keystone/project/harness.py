"""A cloud with a directory backend, Cinder, Nova and Neutron, for the tests of projects."""

from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta

from tests.fakes.keystone.services import DEFAULTS
from tests.keystone import roles
from tests.keystone.clouds import Cloud
from tests.keystone.external.harness import CLOUDS, NAMESPACE, REFERENCE
from tests.keystone.external.stub_cloud import USER
from tests.keystone.state.harness import directory

from moorage.app.offline.lint import lint_manifests
from moorage.app.resources.status import state_of
from moorage.core.edits import FORCE_ROLLOUT
from moorage.core.meta import key_of
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.directory import public_user_id
from moorage.runtime.manifests.files import Manifest

PROJECTS = KIND.resource
KEYSTONE = {"name": "keystone"}
MEMBER = ("staff", "member", "optics")


def entry(group="staff", *roles, backend="corp"):
    return {"backendRef": {"name": backend}, "name": group, "roles": list(roles or ["member"])}


def user(name="robot", *roles, domain="Default", **fields):
    return {"name": name, "domainName": domain, "roles": list(roles or ["member"]), **fields}


local_group = user


def in_hours(hours):
    return format_timestamp(utc_now() + timedelta(hours=hours))


def user_roles(cloud):
    """Each user's name, role and project. A directory's user is known only by their ID."""
    keystone = cloud.federated
    names = {public_user_id(domain, name): name for domain in cloud.domains for name in (USER, *cloud.more_users)}
    names |= {
        id: item["name"] for table in (keystone.users, keystone.roles, keystone.projects) for id, item in table.items()
    }
    return {
        tuple(names.get(part["id"], "someone") for part in (item["user"], item["role"], item["scope"]["project"]))
        for item in keystone.user_assignments
        if "project" in item["scope"]
    }


def give(cloud, user_id, role, project="optics"):
    """Give a user a role by hand."""
    (id,) = (id for id, item in cloud.federated.projects.items() if item["name"] == project)
    return cloud.federated.give({"id": user_id}, role, project={"id": id})


def manifest(reference, name="optics", /, **spec):
    spec = {"keystoneRef": reference, "domainName": "corp", "groups": [entry()]} | spec
    metadata = {"name": name, "namespace": NAMESPACE}
    written = {field: value for field, value in spec.items() if value is not None}
    return {"apiVersion": PROJECTS.api_version, "kind": KIND.kind, "metadata": metadata, "spec": written}


def project(name="optics", /, **spec):
    """A manifest for the commands that take `--state`."""
    declared = manifest(REFERENCE, name, **spec)
    return declared | {"metadata": directory()["metadata"] | {"name": name}}


def requests_to(teams, path):
    return [target for _, target, _ in teams.env.cloud.requests if target.startswith(path)]


def add_region(teams, type_, path, region="East", **fields):
    """Register an address on the stub, at which no service runs. Its region sorts before the working one."""
    return teams.openstack.add_address(type_, teams.env.cloud.url.removesuffix("/v3") + path, region, **fields)


def errors(*objects, stored=()):
    given = [Manifest("teams.yaml", number, obj) for number, obj in enumerate(objects)]
    return {item.path: item.message for item in lint_manifests(given, stored).findings if item.severity == "error"}


def add_services(cloud):
    cloud.openstack.registered = set(DEFAULTS)
    cloud.openstack.add_type("nvme")
    cloud.openstack.add_type("standard", is_public=True)


@dataclass
class Teams:
    env: Cloud

    @property
    def keystone(self):
        return self.env.cloud.federated

    @property
    def openstack(self):
        return self.env.cloud.openstack

    async def declare(self, name="optics", /, **spec):
        await self.env.client.apply(PROJECTS, manifest(self.env.reference, name, **spec))

    async def apply(self, name="optics", /, **spec):
        await self.declare(name, **spec)
        await self.env.settle()

    async def delete(self, name="optics"):
        await self.env.delete(name, PROJECTS)
        await self.env.settle()

    async def force(self, name="optics"):
        revision = (await self.stored(name))["status"]["heldChange"]["revision"]
        await self.env.edit(name, PROJECTS, annotations={FORCE_ROLLOUT: revision})
        await self.env.settle()

    async def allow_roles(self, *roles):
        await self.env.edit("cloud", CLOUDS, projects={"allowedRoles": list(roles)} if roles else None)

    async def stored(self, name="optics"):
        return await self.env.get(name, PROJECTS)

    async def reason(self, name="optics"):
        """The cause that `moorage status` shows."""
        return state_of(await self.stored(name)).reason

    async def message(self, name="optics"):
        return state_of(await self.stored(name)).message

    async def backend_is_ready(self, name="corp"):
        state = state_of(await self.env.get(name))
        return state.ready and state.held is None

    def project(self, name="optics"):
        return next((item for item in self.keystone.projects.values() if item["name"] == name), None)

    def add_project(self, name, **fields):
        """Create a project by hand, and return its ID."""
        id = self.keystone.project(name, self.env.cloud.domain_id("corp"))
        self.keystone.projects[id] |= fields
        return id

    def granted(self):
        return self.keystone.granted()

    def user_roles(self):
        return {(name, role) for name, role, _ in user_roles(self.env.cloud)}

    def give(self, user_id, role, project="optics"):
        return give(self.env.cloud, user_id, role, project)

    async def wait(self, hours):
        self.env.elapsed += timedelta(hours=hours)
        await self.env.settle()

    async def replace_status(self, status, name="optics"):
        stored = await self.stored(name)
        await self.env.client.raw("PUT", PROJECTS.path(*key_of(stored), "status"), body=stored | {"status": status})
        await self.env.settle()

    def limit(self, service, key, name="optics"):
        return self.openstack.limit(service, self.project(name)["id"], key)


@asynccontextmanager
async def opened(folder, kind="API", *, attaches=True):
    async with roles.opened(folder, kind) as env:
        add_services(env.cloud)
        if attaches:
            await env.attach_groups("corp", None)
            await env.settle()
        yield Teams(env)
