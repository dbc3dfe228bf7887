"""The latency of redemptions while other processes flood the service's own public port."""

import asyncio
import json
import statistics
import sys
import time

import pytest
from tests.delegation.harness import running_service
from tests.delegation.workloads import harness as workloads

pytestmark = [pytest.mark.soak, pytest.mark.e2e, pytest.mark.timeout(600)]
FLOOD = """
import asyncio, json, sys, uuid, aiohttp

async def main(base, forged_login):
    login = {"auth": {"identity": {"methods": ["password"], "password": {"user": {"id": "nobody", "password": "x"}}}}}

    async def repeat(method, path, body):
        while True:
            async with session.request(method, base + path, json=body, headers={"X-Auth-Token": uuid.uuid4().hex}) as r:
                await r.read()

    kinds = [("GET", "/v4/service-grants", None), ("GET", "/v3/projects", None), ("POST", "/v3/auth/tokens", login)]
    kinds.append(("POST", "/v3/auth/tokens", json.loads(forged_login)))
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as session:
        print("flooding", flush=True)
        await asyncio.gather(*(repeat(*kind) for kind in kinds * 75))

asyncio.run(main(*sys.argv[1:]))
"""


async def p95(service, grant):
    samples = []
    for _ in range(150):
        started = time.perf_counter()
        assert (await service.redeem(grant)).token
        samples.append(time.perf_counter() - started)
    return statistics.quantiles(samples, n=20)[-1]


async def test_300_anonymous_callers_at_most_double_the_p95_of_redemptions(cloud, alice, tmp_path):
    async with running_service(cloud, tmp_path, keystone={"timeout": 5}, workloads=workloads.CEILING) as service:
        await service.register()
        grant = await service.grant(alice)

        # The most expensive forgery names a key that each of a workload's five grants has.
        cluster = workloads.Issuer()
        for _ in range(5):
            await workloads.grant(service, alice, cluster.grantee())
        forgery = workloads.Issuer(kid=cluster.kid).token(workloads.audience(service, alice.project_id))
        forged_login = json.dumps(workloads.login_body(alice.project_id, forgery))

        quiet = await p95(service, grant)
        flood = await asyncio.create_subprocess_exec(
            sys.executable, "-c", FLOOD, service.public, forged_login, stdout=asyncio.subprocess.PIPE
        )
        try:
            await flood.stdout.readline()
            flooded = await p95(service, grant)
            assert flood.returncode is None
            assert (await workloads.log_in(service, alice.project_id, cluster)).status == 201
        finally:
            flood.kill()
            await flood.wait()
    print(f"p95 of redemptions: {1000 * quiet:.0f} ms quiet, {1000 * flooded:.0f} ms flooded")
    assert flooded <= 2 * quiet
