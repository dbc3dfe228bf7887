"""Time from applying a good LDAP edit until the user whom it admits logs in, with real Keystone and OpenLDAP."""

import asyncio
import time

from tests.e2e import example
from tests.e2e.cloud import BACKEND, cloud
from tests.e2e.drill.directory import KIND, DirectorySite
from tests.e2e.one_machine.machine import Machine, machine

from bench.harness.plan import Plan
from bench.harness.table import Row, Spread

USERS = ("fry", "leela", "professor", "fry")
"""Each edit admits only the next one. The first only prepares the others."""


def measure(plan: Plan) -> list[Row]:
    samples = []
    with machine(plan.folder) as running:
        site = DirectorySite(running)
        site.deploy()
        for user in USERS:
            running.run("wait", KIND, example.BACKEND, "-n", site.namespace, "--timeout", "300s")
            with site.replacing_pods():
                samples.append(asyncio.run(_admit(running, user)))

    seconds = Spread(tuple(samples[1:]), "s")
    return [Row("A good LDAP edit, from apply to login", str(seconds), "-", "-", "-", None, {"seconds": seconds})]


async def _admit(running: Machine, user: str) -> float:
    async with cloud(running.kubeconfig) as api, asyncio.timeout(120):
        started = time.monotonic()
        spec = {"ldap": {"users": {"filter": f"(uid={user})"}}}
        await api.client.patch(BACKEND, api.key(example.BACKEND), {"spec": spec})

        while (await api.login(user, user)).status != 201:  # noqa: ASYNC110  only a login shows the result
            await asyncio.sleep(0.1)
        return time.monotonic() - started
