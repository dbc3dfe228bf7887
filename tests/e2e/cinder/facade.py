"""Put the delegation service in front of a running Cinder."""

import contextlib
import uuid
from types import SimpleNamespace

from tests.delegation.harness import running_service
from tests.e2e.cinder.deployment import CINDER
from tests.e2e.cloud import holds
from tests.real.keystone import PASSWORD

from moorage.demo.openstack import log_in, log_in_as_admin


async def add_user(admin, name, *assignments):
    """Create a user with roles, each given as (target, role name)."""
    user = await admin.create("user", name=name, password=PASSWORD, domain_id="default")
    for target, role in assignments:
        await admin.call("PUT", f"/{target}/users/{user}/roles/{await admin.find('roles', f'name={role}')}")


@contextlib.asynccontextmanager
async def delegation_service(api, folder, **delegation):
    """Yield the delegation service, and the logins of a member and of a service on a new project."""
    url = await api.url()
    admin = await log_in_as_admin(url, {"system": {"all": True}})
    project = await admin.create("project", name=uuid.uuid4().hex, domain_id="default")
    account = {"username": f"delegation-{project}", "project_name": ""}
    await add_user(admin, account["username"], ("system", "reader"), ("system", "service"))

    logins = []
    for role in ("member", "service"):
        await add_user(admin, f"{role}-{project}", (f"projects/{project}", role))
        logins.append(await log_in(url, f"{role}-{project}", PASSWORD, "Default", {"project": {"id": project}}))

    cloud = SimpleNamespace(url=url, system_token=admin.token)
    async with running_service(cloud, folder, keystone=account, delegation=delegation) as service:
        await service.register()
        yield service, *logins


async def roll_out(api, /, **spec):
    await api.client.patch(CINDER, api.key("cinder"), {"spec": spec})
    return await api.until(CINDER, "cinder", holds("Ready"))


@contextlib.asynccontextmanager
async def behind_facade(api, folder, **delegation):
    async with delegation_service(api, folder, **delegation) as (service, *logins):
        options = {"auth_url": f"{service.public}/services/block-storage/v3", "token_cache_time": "-1"}
        await roll_out(api, extraConfig={"keystone_authtoken": options})
        try:
            yield service, *logins
        finally:
            await roll_out(api, extraConfig={"keystone_authtoken": {"auth_url": None, "token_cache_time": "300"}})
