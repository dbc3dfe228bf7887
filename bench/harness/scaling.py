"""Measure the CPU time and peak memory of a whole command, and compare audits of two sizes."""

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan
from bench.harness.table import Row, paired, spread

CPU_GOAL = 12
RSS_GOAL = 200
MEASURE = """
import os, sys
pid = os.posix_spawn(sys.executable, [sys.executable, *sys.argv[1:]], os.environ)
_, status, used = os.wait4(pid, 0)
print(1000 * (used.ru_utime + used.ru_stime), used.ru_maxrss / 1024, file=sys.stderr)
sys.exit(os.waitstatus_to_exitcode(status))
"""
"""A child's peak memory starts at that of its parent, so a small process starts the command."""


def scaling_rows(
    plan: Plan, run: Callable[[int, Path], tuple[float, float, float]], few: int, noun: str, more_requests: int = 0
) -> list[Row]:
    """Compare an audit of `few` objects with one of ten times as many."""
    run(10, plan.folder)  # writes bytecode
    pairs = [(run(few, plan.folder), run(10 * few, plan.folder)) for _ in range(plan.repetitions)]
    (few_requests, few_cpu, few_rss), (requests, cpu, rss) = (
        [spread([pair[size][at] for pair in pairs], unit) for at, unit in enumerate(("", "ms", "MiB"))]
        for size in (0, 1)
    )
    ratio, title = paired(cpu.samples, few_cpu.samples), f"audit of {10 * few} {noun}"
    growth = requests.median - few_requests.median
    return [
        Row(
            f"{title}, requests",
            str(requests),
            f"{few_requests} ({few})",
            f"{growth:.0f} more",
            f"{more_requests} more",
            growth <= more_requests,
        ),
        Row(
            f"{title} against {few}, CPU",
            *ratio.sides("ms"),
            str(ratio),
            f"<= {CPU_GOAL} x",
            ratio.at_most(CPU_GOAL),
            {"CPU": cpu},
        ),
        Row(
            f"{title}, peak RSS",
            str(rss),
            f"{few_rss} ({few})",
            str(rss),
            f"< {RSS_GOAL} MiB",
            rss.median < RSS_GOAL,
            {"RSS": rss},
        ),
    ]


def run_audit(service: str, credentials: dict[str, str], folder: Path) -> tuple[dict[str, int], float, float]:
    """Return the counts of findings, CPU milliseconds and peak MiB."""
    environment = {name: value for name, value in cached_environment(folder).items() if not name.startswith("OS_")}
    arguments = ("-m", "moorage.cli", service, "audit", "--quiet", "--fail-on", "never", "-o", "json")
    done = subprocess.run(
        [sys.executable, "-c", MEASURE, *arguments], env=environment | credentials, capture_output=True, check=True
    )

    cpu, rss = map(float, done.stderr.split())
    return json.loads(done.stdout)["counts"], cpu, rss
