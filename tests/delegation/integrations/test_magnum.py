"""Magnum's API with its own paste file, and the settings that `configure magnum` prints. It has no conductor."""

import asyncio
from contextlib import ExitStack

import pytest
import requests
from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.workloads.harness import CEILING, Issuer, grant, log_in
from tests.real.cloud import cluster_apis

from moorage.delegation.admin.snippets import Svid, snippets

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(600)]


def magnum(folder, cloud, config):
    parts = snippets("magnum", config, Svid(spiffe_id("magnum"), "unused", "unused", "unused"), "filter")
    printed = [(part.target, part.text) for part in parts]
    return cluster_apis.magnum(folder, {"keystone_authtoken": cloud.authtoken_options}, printed)


async def test_workload_is_logged_and_an_outage_spares_its_grantor(cloud, tmp_path):
    async def get(token, path="/v1/clusters"):
        return await asyncio.to_thread(requests.get, url + path, headers={"X-Auth-Token": token})

    member = cloud.user("member")
    cluster = Issuer()

    with ExitStack() as stack:
        async with running_service(cloud, tmp_path / "service", workloads=CEILING) as service:
            url = stack.enter_context(magnum(tmp_path, cloud, service.ctx.config))
            await grant(service, member, cluster.grantee())
            token = (await log_in(service, member.project_id, cluster)).headers["X-Subject-Token"]

            listed = await get(token)
            assert listed.status_code == 200, listed.text
            assert (await get(token[:-4])).status_code == 401

        assert (await get(member.token)).json() == {"clusters": []}
        assert (await get(None)).status_code == 401
        assert (await get(None, "/")).status_code == 200

    log = (tmp_path / "api.log").read_text()
    [line] = [line for line in log.splitlines() if "moorage_auth.actor" in line]
    assert f"actor={member.project_id}/csi " in line
    assert f"request={listed.headers['X-OpenStack-Request-ID']} " in line
    assert token not in log
