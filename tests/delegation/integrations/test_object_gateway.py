"""Ceph's real object gateway behind the facade, as the guide sets it up."""

from asyncio import to_thread
from contextlib import ExitStack

import pytest
import requests
from tests.real.object_gateway import object_gateway

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(1800)]


async def test_token_for_other_services_reaches_no_object(service, cloud, alice, tmp_path):
    cloud.services["object-store"] = cloud.create("service", type="object-store")

    async def token_for(service_type):
        return (await service.redeem(await service.grant(alice, services=[service_type]))).token

    with ExitStack() as stack:
        gateway = object_gateway(tmp_path / "ceph", f"{service.public}/services/object-store", cloud.account)
        url = await to_thread(stack.enter_context, gateway)

        async def status(method, token, path="/backups/dump"):
            response = await to_thread(requests.request, method, url + path, headers={"X-Auth-Token": token})
            return response.status_code

        assert [await status("PUT", alice.token, path) for path in ("/backups", "/backups/dump")] == [201, 201]

        for_compute = await token_for("compute")
        assert [await status(method, for_compute) for method in ("GET", "PUT", "DELETE")] == [401] * 3

        narrowed = (await service.exchange(alice.token, audience="compute")).token
        assert await status("GET", narrowed) == 401

        assert await status("DELETE", await token_for("object-store")) == 204
