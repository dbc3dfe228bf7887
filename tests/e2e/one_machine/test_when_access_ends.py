"""Each cell of the tables in "When access ends", by a real request to Keystone, the delegation service or an API."""

import math
from asyncio import to_thread
from contextlib import AsyncExitStack
from importlib.resources import files
from itertools import pairwise
from types import SimpleNamespace

import pytest
import requests
import yaml
from keystonemiddleware import auth_token
from tests.delegation.filter_clock import FilterClock
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.integrations.wsgi import protect
from tests.e2e.access.tables import cells_of
from tests.e2e.one_machine.cached_keystone import deployed
from tests.keystone.offboarding.logins import ec2_key, ec2_works, is_valid, logs_in, password, trust_scope
from tests.real.delegation.cloud import Cloud
from tests.real.keystone import PASSWORD
from tests.real.object_gateway import object_gateway

from moorage.kube import resources
from moorage_auth import middleware

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]

DELAYS = {"Ends": 0, "5 seconds": 5, "1 minute": 60, "Expires": 900, "Survives": math.inf}
BY_GROUP = "Remove the user from the group that has the role"


def documented():
    """For how many seconds each credential can still work, by change and credential."""
    return {cell: DELAYS[text] for cell, text in cells_of("Change").items()}


class Site:
    """The delegation service, Ceph's gateway, and an image API without a cache of its own behind each route."""

    def __init__(self, cloud, folder, stack):
        self.cloud, self.folder, self.stack = cloud, folder, stack
        self.addresses = {}
        self.service = None

    async def restart(self):
        await self.stack.aclose()
        self.service = service = await self.stack.enter_async_context(
            running_service(self.cloud, self.folder, **self.addresses)
        )
        self.addresses = {
            "oauth2": {"public_endpoint": service.public, "internal_endpoint": service.internal},
            "interface_public": {"tcp_address": service.public.removeprefix("http://")},
            "interface_internal": {"tcp_address": service.internal.removeprefix("https://")},
        }

        stock = self.cloud.authtoken_options | {"service_type": "image", "include_service_catalog": False}
        self.filter = protect(middleware.filter_factory, **stock, delegation_public_endpoint=service.public)
        self.facade = protect(auth_token.filter_factory, **stock | {"auth_url": f"{service.public}/services/image/v3"})

    async def start_gateway(self, servers):
        url = f"{self.service.public}/services/object-store"
        gateway = await to_thread(servers.enter_context, object_gateway(self.folder / "ceph", url, self.cloud.account))
        self.gateway = lambda token: requests.get(gateway, params={"format": "json"}, headers={"X-Auth-Token": token})

    async def accepts(self, route, token):
        return {200: True, 401: False}[(await to_thread(route, token)).status_code]


class Holder:
    """A user with every kind of credential, and a service of their own."""

    @classmethod
    async def create(cls, site, change):
        self = cls()
        self.site, self.change = site, change
        cloud, service = site.cloud, site.service

        self.user = user = cloud.user(*([] if change == BY_GROUP else ["member"]))
        if change == BY_GROUP:
            group = cloud.create("group", domain_id="default")
            self.membership = f"/groups/{group}/users/{user.id}"
            cloud.call("PUT", self.membership)
            cloud.call("PUT", f"/projects/{user.project_id}/groups/{group}/roles/{cloud.roles['member']}")

        self.credential_id, _ = user.application_credential()
        self.trust = user.trust(cloud.bob)
        self.ec2 = ec2_key(user, user.token)

        self.client_id = (await service.register(user.name))["oauth2_client"]["client_id"]
        self.svid = spiffe_id(user.name)
        self.grant = await service.grant(user, user.name)
        self.granted = (await service.redeem(self.grant, svid=self.svid)).token
        self.exchanged = (await service.exchange(user.token, svid=self.svid)).token
        return self

    async def end(self):
        user, cloud, service = self.user, self.site.cloud, self.site.service
        match self.change:
            case "Revoke the token":
                cloud.revoke(user.token)
            case "Change the password":
                cloud.update("user", user.id, password="another-password")
            case "Remove the role":
                user.unassign("member")
            case "Remove the user from the group that has the role":
                cloud.call("DELETE", self.membership)
            case "Disable the user":
                cloud.update("user", user.id, enabled=False)
            case "Delete the user":
                cloud.call("DELETE", f"/users/{user.id}")
            case "Disable the project":
                cloud.update("project", user.project_id, enabled=False)
            case "Delete the application credential":
                cloud.call("DELETE", f"/users/{user.id}/application_credentials/{self.credential_id}")
            case "Delete the grant":
                assert (await service.delete(self.grant, token=cloud.system_token)).status == 204
            case "End the user's operations":
                body = {"operation_revocation": {"client_id": self.client_id}}
                response = await service.request("POST", "/v4/operation-revocations", json=body, token=user.token)
                assert response.status == 204
            case "Disable the service":
                service.client_ids[user.name] = self.client_id
                assert (await service.update(user.name, enabled=False)).status == 200

    async def working(self):
        site, user = self.site, self.user
        cloud, service = site.cloud, site.service
        credential = {"id": self.credential_id, "secret": PASSWORD}

        results = {
            "Password": logs_in(cloud, "password", password(user), user.scope),
            "Token": is_valid(cloud, user.token),
            "Application credential": logs_in(cloud, "application_credential", credential),
            "Trust": logs_in(cloud, "password", password(cloud.bob), trust_scope(self.trust)),
            "EC2 key": ec2_works(cloud, self.ec2),
            "Grant's token at the filter": await site.accepts(site.filter, self.granted),
            "Grant's token at the facade": await site.accepts(site.facade, self.granted),
            "Grant's token at Ceph": await site.accepts(site.gateway, self.granted),
            "Operation's token at the filter": await site.accepts(site.filter, self.exchanged),
            "Operation's token at the facade": await site.accepts(site.facade, self.exchanged),
            "New token from the grant": is_issued(await service.redeem(self.grant, svid=self.svid)),
            "Renewal of the operation": is_issued(await service.renew(self.exchanged, svid=self.svid)),
        }
        return {(self.change, name): works for name, works in results.items()}


def is_issued(response):
    assert response.status < 500, response.body
    return response.status == 200


async def observed(holders):
    return {cell: works for holder in holders for cell, works in (await holder.working()).items()}


async def holders_in_use(site):
    """Using each credential also puts it in Keystone's cache."""
    holders = [await Holder.create(site, change) for change in dict.fromkeys(change for change, _ in documented())]
    assert await observed(holders) == dict.fromkeys(documented(), True)
    return holders


async def end_all(holders):
    for holder in holders:
        await holder.end()


async def test_every_cell_holds(tmp_path, monkeypatch):
    rules = yaml.safe_load((files("moorage.delegation.policy") / "keystone-reader.yaml").read_text())
    clock = FilterClock(monkeypatch)
    wrong = {}

    async def check(situation, holders):
        """A cell that names a delay is a limit, so the credential may stop earlier."""
        for earlier, elapsed in pairwise((0, 0, 5, 60)):
            clock.advance(elapsed - earlier)
            found = await observed(holders)

            for cell, delay in documented().items():
                is_decided = not elapsed < delay <= 60
                if is_decided and found[cell] != (elapsed < delay):
                    wrong[situation, elapsed, *cell] = found[cell]

    async with (
        deployed(tmp_path, 3, replicas=1, password=PASSWORD, policyOverrides={"rules": rules}) as keystone,
        AsyncExitStack() as stack,
        AsyncExitStack() as servers,
    ):
        await keystone.settled()
        site = Site(Cloud(SimpleNamespace(url=await keystone.api.url())), tmp_path / "delegation", stack)
        await site.restart()
        await site.start_gateway(servers)

        holders = await holders_in_use(site)
        await end_all(holders)
        await check("at once", holders)

        [running] = await keystone.api._pods()
        await keystone.api.client.delete(resources.PODS, keystone.api.key(running["metadata"]["name"]))
        await keystone.api.gone(resources.PODS, running["metadata"]["name"])
        await keystone.settled()
        await site.restart()
        await check("after a restart", holders)

        holders = await holders_in_use(site)
        with keystone.servers[0].frozen():
            await end_all(holders)
        await check("after a lost cache server returned", holders)

        holders = await holders_in_use(site)
        await keystone.use([])
        await keystone.settled()
        await end_all(holders)
        await keystone.use(keystone.servers)
        await keystone.settled()
        await check("after the cache was restored", holders)

    assert wrong == {}
