"""CPU time of `moorage apply --state` for a directory with 500 groups: against 50 groups, and without a change against a plan.

Each run is a whole process against a stub Keystone. Every group has a role on a project of its own. The directory
refuses the command's connections, so only Keystone looks the groups up. Both values of `roleOwnership` are measured.
The benchmark fails if an apply without a change writes to Keystone or to the state file.
"""

import asyncio
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from tests.keystone.plan import clouds
from tests.keystone.state.harness import directory, open_site

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.scaling import MEASURE
from bench.harness.table import Row, paired


class _Cost(NamedTuple):
    """CPU milliseconds."""

    first_apply: float
    plan: float
    idle_apply: float


def measure(plan: Plan) -> list[Row]:
    return [row for ownership in ("Assigned", "All") for row in _measure(plan, ownership)]


def _measure(plan: Plan, ownership: str) -> list[Row]:
    few = plan.count(50)
    many = 10 * few

    def run(groups: int, round_: int) -> _Cost:
        return asyncio.run(_run(groups, plan.folder / f"{ownership}-{groups}-{round_}", plan.folder, ownership))

    run(1, -1)  # writes bytecode
    pairs = [(run(few, round_), run(many, round_)) for round_ in range(plan.repetitions)]

    first = [(big.first_apply, small.first_apply) for small, big in pairs]
    idle = [(big.idle_apply, small.idle_apply) for small, big in pairs]
    planned = [(big.idle_apply, big.plan) for _, big in pairs]

    suffix = ", owning all roles" if ownership == "All" else ""
    return [
        _row(f"apply of {many} groups against {few}{suffix}", 12, first),
        _row(f"apply of {many} unchanged groups against {few}{suffix}", 12, idle),
        _row(f"apply of {many} unchanged groups against a plan{suffix}", 1.5, planned),
    ]


def _row(title: str, goal: float, pairs: list[tuple[float, float]]) -> Row:
    ratio = paired(*zip(*pairs, strict=True))
    return Row(f"{title}, CPU", *ratio.sides("ms"), str(ratio), f"<= {goal} x", ratio.at_most(goal))


async def _run(groups: int, folder: Path, cache: Path, ownership: str) -> _Cost:
    async with open_site(folder) as site:
        tenants = site.cloud.add("tenants")["id"]
        backend = directory()
        backend["spec"]["roleOwnership"] = ownership
        for name in (f"team-{number}" for number in range(groups)):
            site.cloud.directory_groups[name] = name
            site.cloud.federated.project(name, tenants)
            role = {"role": "member", "project": {"name": name, "domainName": "tenants"}}
            backend["spec"].setdefault("groups", []).append({"name": name, "roleAssignments": [role]})
        site.declare(backend)

        variables = {name: value for name, value in cached_environment(cache).items() if not name.startswith("OS_")}
        variables |= clouds.credentials(site.cloud)

        async def cpu(*words: str) -> float:
            argv = [sys.executable, "-c", MEASURE, "-m", "moorage.cli", *words, "cloud.yaml", "--state", "state.json"]
            done = await asyncio.to_thread(
                subprocess.run, argv, cwd=folder, env=variables, capture_output=True, text=True
            )
            assert done.returncode == 0, done.stdout[-2000:] + done.stderr
            return float(done.stderr.split()[-2])

        first = await cpu("apply", "--yes")
        assert len(site.cloud.federated.grants) == groups

        before = site.cloud.writes(), site.state.stat().st_mtime_ns
        cost = _Cost(first, await cpu("plan"), await cpu("apply"))
        assert (site.cloud.writes(), site.state.stat().st_mtime_ns) == before, "an apply without a change wrote"
        return cost
