"""Wall time of `moorage --help` and of `moorage lint` on one file, and CPU time of linting the 44-file corpus.

Each is measured as a user would run it: a whole process, with warm file caches.
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

from tests.conformance.corpus import corpus

from bench.harness import subprocesses
from bench.harness.plan import Plan
from bench.harness.table import Row, spread

CORPUS_GOAL = 1000
FILE = Path(__file__).parents[2] / "examples" / "keystone-ldap" / "30-backend.yaml"
BARE = (sys.executable, "-c", "pass")
COMMANDS = {
    "moorage --help": ((sys.executable, "-m", "moorage.cli", "--help"), 150),
    "moorage lint of one file": ((sys.executable, "-m", "moorage.cli", "lint", str(FILE)), 500),
}


def measure(plan: Plan) -> list[Row]:
    """Alternate with an interpreter that does nothing, to show the machine's own overhead."""
    environment = cached_environment(plan.folder)
    runs: dict[str, list[tuple[float, float]]] = {name: [] for name in ("bare", *COMMANDS)}
    for round_ in range(-1, plan.repetitions):  # round -1 writes bytecode and is not counted
        for name in runs:
            times = timed(BARE if name == "bare" else COMMANDS[name][0], environment)
            if round_ >= 0:
                runs[name].append(times)
    bare = spread([wall for wall, _ in runs["bare"]], "ms")
    rows = []
    for name, (_, goal) in COMMANDS.items():
        wall, cpu = (spread([run[at] for run in runs[name]], "ms") for at in (0, 1))
        raw = {"wall": wall, "CPU": cpu, "wall of python -c pass": bare}
        result = f"{wall} wall, {cpu} CPU"
        rows.append(
            Row(
                f"{name}, median wall",
                str(wall),
                f"{bare} (python -c pass)",
                result,
                f"< {goal} ms",
                wall.median < goal,
                raw,
            )
        )
    return [*rows, _corpus_row(plan, environment)]


def _corpus_row(plan: Plan, environment: dict[str, str]) -> Row:
    """Lint all 44 files of the corpus in one call. Only three are valid, so the command exits with 1."""
    folder = plan.folder / "corpus"
    folder.mkdir()
    for number, (_, _, obj) in enumerate(corpus()):
        # The files share names, and a second definition of an object is refused before any is linted.
        metadata = obj["metadata"] | {"namespace": f"case-{number}"}
        (folder / f"{number:02}.json").write_text(json.dumps(obj | {"metadata": metadata}))

    command = (sys.executable, "-m", "moorage.cli", "lint", str(folder))
    runs = [timed(command, environment, exit_code=1) for _ in range(plan.repetitions)]
    wall, cpu = (spread([run[at] for run in runs], "ms") for at in (0, 1))
    result = f"{wall} wall, {cpu} CPU"
    return Row(
        "moorage lint of the 44-file corpus, median CPU", str(cpu), "", result, f"< {CORPUS_GOAL} ms",
        cpu.median < CORPUS_GOAL, {"wall": wall, "CPU": cpu},
    )  # fmt: skip


def cached_environment(folder: Path) -> dict[str, str]:
    """Enable bytecode caching, as on a user's machine, but in a scratch directory."""
    inherited = {name: value for name, value in subprocesses.ENVIRONMENT.items() if name != "PYTHONDONTWRITEBYTECODE"}
    return inherited | {"PYTHONPYCACHEPREFIX": str(folder / "bytecode")}


def timed(command: tuple[str, ...], environment: dict[str, str], exit_code: int = 0) -> tuple[float, float]:
    """Return the wall and CPU milliseconds of one run, which must exit with the given code."""
    started = time.perf_counter()
    child = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL)
    _, status, used = os.wait4(child.pid, 0)
    wall = time.perf_counter() - started
    child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode != exit_code:
        raise RuntimeError(f"{' '.join(command)} exited with {child.returncode}")
    return wall * 1000, (used.ru_utime + used.ru_stime) * 1000
