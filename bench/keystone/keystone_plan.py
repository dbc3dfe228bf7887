"""CPU time of `moorage plan` for 200 backends against 20, and its requests for 10,000 users against 10.

Each run is a whole process against a stub Keystone. Half of the backends are LDAP and half OIDC. Half of each are
adopted, and the others are new. Their directory refuses connections.
"""

import asyncio
import hashlib
import json
import subprocess
import sys
from pathlib import Path

import yaml
from aiohttp import web
from tests.keystone.external.stub_cloud import StubCloud
from tests.keystone.plan import clouds

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.scaling import MEASURE
from bench.harness.table import Row, paired, spread

CPU_GOAL = 12


class _Cloud(StubCloud):
    users = 0
    """In each directory. The list ignores its limit, as before Keystone 2025.1."""

    async def _list_users(self, request: web.Request) -> web.Response:
        names = [request.query["name"]] if "name" in request.query else [f"u{number}" for number in range(self.users)]
        users = [{"id": hashlib.sha256(name.encode()).hexdigest(), "name": name} for name in names]
        return web.json_response({"users": users})


def measure(plan: Plan) -> list[Row]:
    def run(backends: int, users: int = 10) -> tuple[int, float]:
        return asyncio.run(_run(backends, users, plan.folder))

    few = plan.count(20)
    users = plan.count(10_000)
    few_requests, _ = run(few)  # also writes bytecode
    requests, _ = run(few, users)
    growth = requests - few_requests

    pairs = [(run(few)[1], run(10 * few)[1]) for _ in range(plan.repetitions)]
    few_cpu = spread([pair[0] for pair in pairs], "ms")
    cpu = spread([pair[1] for pair in pairs], "ms")
    ratio = paired(cpu.samples, few_cpu.samples)

    return [
        Row(
            f"plan with {users} users, requests",
            str(requests),
            f"{few_requests} (10)",
            f"{growth} more",
            "0 more",
            not growth,
        ),
        Row(
            f"plan of {10 * few} backends against {few}, CPU",
            *ratio.sides("ms"),
            str(ratio),
            f"<= {CPU_GOAL} x",
            ratio.at_most(CPU_GOAL),
            {"CPU": cpu},
        ),
    ]


async def _run(backends: int, users: int, folder: Path) -> tuple[int, float]:
    """Return the requests and CPU milliseconds of one plan."""
    async with _Cloud() as cloud:
        cloud.users = users
        cloud.federated.role("member")

        manifests = clouds.prerequisites(cloud.url)
        for number in range(backends):
            declare, add = (clouds.ldap, clouds.add_directory) if number % 2 else (clouds.oidc, clouds.add_provider)
            backend = declare(f"backend-{number}")
            if number < backends // 2:
                add(cloud, f"backend-{number}")
                backend = clouds.adopting(backend)
                backend["spec"].pop("groups", None)  # new roles would hold the adoption back
            manifests.append(backend)

        environment = {name: value for name, value in cached_environment(folder).items() if not name.startswith("OS_")}
        done = await asyncio.to_thread(
            subprocess.run,
            [sys.executable, "-c", MEASURE, "-m", "moorage.cli", "plan", "-", "-o", "json"],
            input=yaml.safe_dump_all(manifests),
            env=environment | clouds.credentials(cloud),
            capture_output=True,
            text=True,
        )

    assert done.returncode == 4, done.stderr + done.stdout[-2000:]
    assert len({change["backend"] for change in json.loads(done.stdout)["changes"]}) == backends
    return len(cloud.requests), float(done.stderr.split()[-2])
