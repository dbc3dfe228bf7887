"""A deployed server is routed only once it has a user, because its first visitor could sign up as administrator."""

import pytest
from tests.keystone.service import optional_apis as apis
from tests.pocketid.site import Site

from moorage.pocketid.instance.workload.children import HTTP_ROUTES

from .harness import NAME

ROUTE = {"enabled": True, "parentRefs": [{"name": "gateway"}]}


@pytest.fixture
async def site(tmp_path):
    async with Site.open(tmp_path) as opened:
        await apis.install(opened.client, [HTTP_ROUTES])
        await opened.create(route=ROUTE)
        await opened.settle()
        yield opened


async def exposure(site):
    return await site.get(HTTP_ROUTES, NAME) is not None, await site.offers_setup()


async def test_route_waits_for_the_first_user(site):
    assert await exposure(site) == (False, True)
    assert (await site.drive()).after <= 5
    assert "AwaitingFirstUser" in [event.reason for event in site.events]

    await site.apply("User", "root", {"admin": True})
    await site.settle()
    assert await exposure(site) == (True, False)
    assert "PocketIDUser" not in (await site.ready_status())[1]


@pytest.mark.parametrize("status", [404, 500])
async def test_unclear_response_creates_no_route(site, status):
    site.fake.faults.add("status", path="/api/signup/setup", status=status, times=-1)
    await site.settle()

    assert await site.get(HTTP_ROUTES, NAME) is None


async def test_existing_route_stays_and_the_missing_user_is_reported(site):
    await site.apply("User", "root", {"deletionPolicy": "Delete"})
    await site.settle()
    await site.remove("User", "root")
    await site.settle()
    await site.edit(route={"hostnames": ["login.example.org"]})
    await site.settle()

    assert (await site.get(HTTP_ROUTES, NAME))["spec"]["hostnames"] == ["login.example.org"]
    assert "PocketIDUser" in (await site.ready_status())[1]


async def test_server_without_a_route_of_ours_is_not_polled(site):
    await site.edit(route=None)
    assert (await site.drive()).after > 5

    external = {"url": site.url, "apiKeySecretRef": {"name": "id-static-api-key", "key": "token"}}
    await site.apply("Instance", "external", {"external": external, "route": ROUTE})
    await site.settle()
    assert "route" not in (await site.ready("Instance", "external"))[1]
