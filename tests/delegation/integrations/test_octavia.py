"""Octavia's API with the settings that `configure octavia` prints. It has no-op drivers, and no workers."""

import asyncio
import uuid
from contextlib import ExitStack

import pytest
import requests
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.workloads.harness import CEILING, Issuer, grant, log_in
from tests.real.cloud import cluster_apis

from moorage.delegation.admin.snippets import Svid, snippets

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]


def octavia(folder, cloud, config):
    parts = snippets("octavia", config, Svid(spiffe_id("octavia"), "unused", "unused", "unused"), "filter")
    printed = [(part.target, part.text) for part in parts]
    return cluster_apis.octavia(folder, {"keystone_authtoken": cloud.authtoken_options}, printed)


async def test_workload_creates_a_load_balancer_and_an_outage_spares_its_grantor(cloud, tmp_path):
    async def call(token, method="GET", path="/v2/lbaas/loadbalancers", **options):
        return await asyncio.to_thread(requests.request, method, url + path, headers={"X-Auth-Token": token}, **options)

    member = cloud.user("member")
    cluster = Issuer()

    with ExitStack() as stack:
        async with running_service(cloud, tmp_path / "service", workloads=CEILING) as service:
            url = stack.enter_context(octavia(tmp_path, cloud, service.ctx.config))
            await grant(service, member, cluster.grantee())
            token = (await log_in(service, member.project_id, cluster)).headers["X-Subject-Token"]

            created = await call(token, "POST", json={"loadbalancer": {"vip_subnet_id": str(uuid.uuid4())}})
            assert created.status_code == 201, created.text
            assert (await call(token[:-4])).status_code == 401

        [balancer] = (await call(member.token)).json()["loadbalancers"]
        assert balancer["project_id"] == member.project_id
        assert (await call(None)).status_code == 401
        assert (await call(None, path="/")).status_code == 200

    assert f"request={created.headers['X-OpenStack-Request-ID']} method=POST" in (tmp_path / "api.log").read_text()
