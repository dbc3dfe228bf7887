"""Logins of workloads with an RS256 token, as Kubernetes issues, on the service and the Keystone of `delegation`.

Both sides of the comparison with application credentials return a catalog, as clients need. With Keystone simulated in
process, rates are per CPU-second of the service, and each login is for a random one of 1,000 workloads. The agent runs as a
sidecar, and its peak RSS is read after it has passed on logins from eight clients at once.
"""

import asyncio
import random
from collections.abc import Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import Any

import aiohttp
import uvloop
import yaml
from tests.delegation.harness import Service
from tests.delegation.static_keystone import STATIC_CLOUD, static_user
from tests.delegation.workloads import harness
from tests.real.delegation.cloud import Cloud, running_cloud
from tests.real.environments import SYSTEM_PYTHON
from tests.real.keystone import PASSWORD
from tests.real.process import Command, running

from bench.delegation.delegation import LOGINS, Call, Measurement, compare, rate, service_process
from bench.harness.machine import rss_mib
from bench.harness.plan import Plan
from bench.harness.table import Row
from moorage.delegation.grants.models import Target
from moorage.delegation.grants.repository import new_grant_id
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Transaction

AGENT = Path(__file__).parents[2] / "packages/moorage-agent/moorage_agent.py"
SETTINGS = harness.CEILING | {"login_rate_limit_burst_size": 100_000, "login_rate_limit_replenish_per_minute": 100_000}
FEW = 1000
MANY = 100_000


def measure(plan: Plan) -> list[Row]:
    cluster = harness.Issuer(algorithm="RS256")
    with running_cloud(plan.folder / "keystone", "[identity]\npassword_hash_rounds = 12\n") as cloud:
        against_keystone = uvloop.run(_against_keystone(plan, cloud, cluster))
    return [against_keystone, *uvloop.run(_in_isolation(plan, cluster))]


def _token(service: Service, cluster: harness.Issuer, project_id: str) -> str:
    return cluster.token(harness.audience(service, project_id), lifetime=3600)


def _credential_login(session: aiohttp.ClientSession, auth_url: str, id: str, secret: str) -> Call:
    identity = {"methods": ["application_credential"], "application_credential": {"id": id, "secret": secret}}

    async def log_in() -> aiohttp.ClientResponse:
        async with session.post(f"{auth_url}/auth/tokens", json={"auth": {"identity": identity}}) as response:
            await response.read()
            return response

    return log_in


async def _against_keystone(plan: Plan, cloud: Cloud, cluster: harness.Issuer) -> Row:
    users = [cloud.user("member") for _ in range(LOGINS)]
    command = ("moorage.cli", "delegation", "serve", "--config")

    async with service_process(cloud, plan.folder / "real", *command, workloads=SETTINGS) as (service, _):
        ours = []
        theirs = []
        for user in users:
            await harness.grant(service, user, cluster.grantee())
            ours.append(partial(harness.present, service, user.project_id, _token(service, cluster, user.project_id)))
            theirs.append(_credential_login(service.session, cloud.url, user.application_credential()[0], PASSWORD))

        title = f"workload logins against application-credential logins, {LOGINS} distinct grantors"
        return await compare(plan, title, partial(rate, plan, ours), partial(rate, plan, theirs), 5)


async def _fill(service: Service, cluster: harness.Issuer, count: int) -> list[str]:
    """Store `count` recently used grants, each on its own project, and return the projects."""
    ctx = service.ctx
    template = await ctx.grants.get((await harness.grant(service, static_user("template"), cluster.grantee()))["id"])

    async def store(project_id: str) -> None:
        changes = {
            "id": new_grant_id(for_workload=True),
            "grantor_user_id": project_id,
            "target": Target(project_id=project_id),
            "last_redeemed_at": utcnow(),
        }
        transaction = Transaction()
        await ctx.grants.replace(transaction, None, template.model_copy(update=changes))
        assert await ctx.store.commit(transaction)

    projects = [f"{number:032x}" for number in range(count)]
    for first in range(0, count, 500):
        await asyncio.gather(*map(store, projects[first : first + 500]))
    return projects


async def _in_isolation(plan: Plan, cluster: harness.Issuer) -> list[Row]:
    few = plan.count(FEW)
    many = plan.count(MANY)

    async def start(count: int) -> tuple[Service, Measurement]:
        service, process = await stack.enter_async_context(
            service_process(
                STATIC_CLOUD, plan.folder / str(count), "bench.delegation.delegation_server", workloads=SETTINGS
            )
        )
        projects = random.sample(await _fill(service, cluster, count), few)
        pick: Callable[[], Any] = partial(random.choice, [(id, _token(service, cluster, id)) for id in projects])

        workers = [lambda: harness.present(service, *pick())] * 64
        return service, partial(rate, plan, workers, clock=lambda: sum(process.cpu_times()[:2]))

    async with AsyncExitStack() as stack:
        _, with_many = await start(many)
        service, with_few = await start(few)
        title = f"workload logins with {many} grants against {few}"
        return [await compare(plan, title, with_many, with_few, 1 / 1.2), await _agent(plan, service, cluster)]


async def _agent(plan: Plan, service: Service, cluster: harness.Issuer) -> Row:
    folder = plan.folder / "agent"
    folder.mkdir()
    (folder / "token").write_text(_token(service, cluster, "template"))
    clouds = folder / "clouds.yaml"
    url = harness.audience(service, "template")
    argv = [SYSTEM_PYTHON, AGENT, url, f"--token-file={folder}/token", f"--dir={folder}"]

    with running(Command("agent", argv, folder), ready=clouds.exists) as process:
        auth = yaml.safe_load(clouds.read_text())["clouds"]["workload"]["auth"]
        credential = (auth["application_credential_id"], auth["application_credential_secret"])
        await rate(plan, [_credential_login(service.session, auth["auth_url"], *credential)] * 8)
        size = rss_mib(process.pid, peak=True)

    return Row("peak RSS of the agent", f"{size:.1f} MiB", "-", f"{size:.1f} MiB", "< 30 MiB", size < 30)
