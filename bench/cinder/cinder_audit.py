"""Requests, CPU time and peak memory of `moorage cinder audit` with 100,000 volumes, compared with 10,000.

Each run is a whole process against a fake Cinder with the default page of 1,000 volumes, so the figures leave out Cinder's own time.
One volume in a hundred is stuck.
"""

from pathlib import Path

from tests.cinder.audit.fake_cinder import FakeCinder
from tests.fakes.keystone.permissive import serving

from bench.harness.plan import Plan
from bench.harness.scaling import run_audit, scaling_rows
from bench.harness.table import Row

PAGE = 1000


def measure(plan: Plan) -> list[Row]:
    few = plan.count(10_000)
    return scaling_rows(plan, _run, few, "volumes", more_requests=10 * few // PAGE - few // PAGE)


def _run(volumes: int, folder: Path) -> tuple[float, float, float]:
    with serving(fake=FakeCinder(volumes, PAGE)) as fake:
        fake.changed = {number: {"status": "deleting"} for number in range(0, volumes, 100)}
        counts, cpu, rss = run_audit("cinder", fake.environment, folder)

    assert counts["broken"] == len(fake.changed)
    return len(fake.requests), cpu, rss
