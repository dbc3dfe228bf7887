"""CPU time and peak memory of the delegation commands, `backup` and `restore`, at the usual size and at ten times that.

Each run is a whole process, without its server. `grant list` runs against a real service and a real Keystone.
"""

import os
import shutil
import sqlite3
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

from tests.delegation.harness import configure
from tests.real.large.audit_log import client_id, write_log
from tests.real.large.cost import GROWTH_GOAL, Measured, measured
from tests.real.large.delegation import LargeDelegation, large_delegation

from bench.cli.startup import cached_environment
from bench.harness.plan import Plan, alternated
from bench.harness.table import Row, paired, spread
from moorage.delegation.master_key import MasterKey

Run = Callable[[int], Measured]


def measure(plan: Plan) -> list[Row]:
    return [*_grant_rows(plan), *_audit_rows(plan), *_backup_rows(plan)]


def _grant_rows(plan: Plan) -> list[Row]:
    sizes = _sizes(10 * plan.count(100))

    def list_grants(count: int) -> Measured:
        result = clouds[count].measure("moorage delegation grant list")
        assert _lines(result) == count + 1
        return result

    with ExitStack() as stack:
        clouds: dict[int, LargeDelegation] = {}
        for count in sizes:
            clouds[count] = stack.enter_context(large_delegation(plan.folder / f"grants-{count}", count / 10_000))
            clouds[count].variables["PYTHONPYCACHEPREFIX"] = cached_environment(plan.folder)["PYTHONPYCACHEPREFIX"]
        return _compare(plan, "delegation grant list", "grants", sizes, list_grants)


def _audit_rows(plan: Plan) -> list[Row]:
    sizes = _sizes(plan.count(12_000))
    key = MasterKey(configure(plan.folder, "http://keystone.invalid").storage.master_key_file).audit_key
    for count in sizes:
        write_log(plan.folder / f"events-{count}", key, count)

    def audit(options: str, count: int) -> Measured:
        result = _moorage(plan, f"delegation audit --directory events-{count} {options}")
        assert _lines(result) > (count if "--limit 0" in options else 1)
        return result

    forms = {
        "--client, last 100": f"--client {client_id(1)}",
        "--limit 0 -o json": "--limit 0 -o json",
        "--limit 0, table": "--limit 0",
    }
    return [
        row
        for title, options in forms.items()
        for row in _compare(plan, f"delegation audit {title}", "events", sizes, partial(audit, options))
    ]


def _backup_rows(plan: Plan) -> list[Row]:
    sizes = _sizes(plan.count(30))
    for megabytes in sizes:
        _write_machine(plan.folder / f"machine-{megabytes}", megabytes)

    def back_up(megabytes: int) -> Measured:
        (plan.folder / f"backup-{megabytes}").unlink(missing_ok=True)
        return _moorage(plan, f"backup backup-{megabytes} --data machine-{megabytes}")

    def restore(megabytes: int) -> Measured:
        result = _moorage(plan, f"restore backup-{megabytes} --data restored")
        assert next(plan.folder.glob("restored/volumes/**/pages")).stat().st_size == megabytes * 10**6
        shutil.rmtree(plan.folder / "restored")
        return result

    return [*_compare(plan, "backup", "MB", sizes, back_up), *_compare(plan, "restore", "MB", sizes, restore)]


def _write_machine(data: Path, megabytes: int) -> None:
    """Write a stopped machine with one volume, half of which can be compressed."""
    volume = data / "volumes/openstack/database/uid"
    volume.mkdir(parents=True)
    with (volume / "pages").open("wb") as file:
        file.writelines(os.urandom(500_000).hex().encode() for _ in range(megabytes))

    with closing(sqlite3.connect(data / "store.db")) as store:
        store.execute("CREATE TABLE objects (name)")


def _compare(plan: Plan, command: str, noun: str, sizes: Sequence[int], run: Run) -> list[Row]:
    few, many = sizes
    run(few)  # writes bytecode
    pairs = [{size: run(size) for size in alternated(sizes, number)} for number in range(plan.long_repetitions)]

    cpu = paired(*([pair[size].cpu for pair in pairs] for size in (many, few)))
    few_rss, rss = (spread([pair[size].rss for pair in pairs], "MiB") for size in sizes)
    title = f"{command}, {many} {noun} against {few}"
    return [
        Row(f"{title}, CPU", *cpu.sides("s"), str(cpu), f"<= {GROWTH_GOAL} x", cpu.at_most(GROWTH_GOAL)),
        Row(f"{title}, peak RSS", str(rss), str(few_rss), str(rss), "-", None, {"RSS": rss}),
    ]


def _sizes(usual: int) -> tuple[int, int]:
    return usual, 10 * usual


def _moorage(plan: Plan, command: str) -> Measured:
    argv = [sys.executable, "-m", "moorage.cli", *command.split()]
    return measured(argv, plan.folder, cached_environment(plan.folder))


def _lines(result: Measured) -> int:
    with result.output.open("rb") as file:
        return sum(1 for _ in file)
