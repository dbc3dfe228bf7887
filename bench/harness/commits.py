"""Compare the working tree with another commit in one run.

The same benchmark code measures both sources in turn, each time in a new process. Only figures that a row lists in `raw`
are compared. Both use this checkout's dependencies. A benchmark can import only the names that both sources have.
"""

import compileall
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from bench.harness.plan import Plan, alternated
from bench.harness.subprocesses import ROOT
from bench.harness.table import Row, paired

SOURCES = ("src", "packages/moorage-auth/src")


def compare(commit: str, benchmarks: Sequence[str], plan: Plan, scratch: str) -> list[Row]:
    with tempfile.TemporaryDirectory(prefix="moorage-bench-", dir=scratch or None) as name:
        checkout = extract(commit, Path(name))
        for root in (ROOT, checkout):
            compile_sources(root)

        options = ["--repetitions=1", f"--seconds={plan.seconds}", f"--scale={plan.scale}", f"--scratch={scratch}"]
        runs: dict[Path, list[dict[str, float]]] = {ROOT: [], checkout: []}
        for repetition in range(plan.repetitions):
            for root in alternated(list(runs), repetition):
                runs[root].append(_figures(root, [*benchmarks, *options], checkout / "figures.json"))

    rows = []
    for label in runs[ROOT][0]:
        ours = [run[label] for run in runs[ROOT]]
        theirs = [run.get(label, 0) for run in runs[checkout]]
        if all(theirs):
            ratio = paired(ours, theirs)
            rows.append(Row(label, *ratio.sides(""), str(ratio), "-", None))
    return rows


def extract(commit: str, folder: Path) -> Path:
    folder.mkdir(exist_ok=True)
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
    subprocess.run(["tar", "--extract", "--directory", folder], input=archive.stdout, check=True)
    return folder


def compile_sources(root: Path) -> None:
    """Write the bytecode in advance, because compiling would add to the time and memory of one side's first run."""
    for source in SOURCES:
        compileall.compile_dir(root / source, quiet=1)


def using(root: Path) -> dict[str, str]:
    """The environment in which a process imports the source of this checkout."""
    return os.environ | {"PYTHONPATH": os.pathsep.join(str(root / source) for source in SOURCES)}


def _figures(root: Path, arguments: Sequence[str], file: Path) -> dict[str, float]:
    command = [sys.executable, "-m", "bench", *arguments, "--without-kopf", f"--figures={file}"]
    subprocess.run(command, cwd=ROOT, env=using(root), stdout=subprocess.DEVNULL, check=True)
    return json.loads(file.read_text())


def write_figures(file: Path, rows: Sequence[Row]) -> None:
    figures = {f"{row.label}: {name}": figure.median for row in rows for name, figure in row.raw.items()}
    file.write_text(json.dumps(figures))
