"""Run a command, and measure its own CPU time and peak memory."""

import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

GROWTH_GOAL = 12
"""Ten times the input may cost this many times the CPU."""
_LAUNCHER = """
import os, sys
_, status, used = os.wait4(os.posix_spawnp(sys.argv[2], sys.argv[2:], os.environ), 0)
with open(sys.argv[1], "w") as file:
    print(used.ru_utime + used.ru_stime, used.ru_maxrss / 1024, file=file)
sys.exit(os.waitstatus_to_exitcode(status))
"""
"""A child's peak memory starts at that of its parent, so a small process starts the command."""


@dataclass(frozen=True)
class Measured:
    """`cpu` is in seconds and `rss` in MiB. The output is in a file, because it can be larger than the memory."""

    output: Path
    stderr: str
    cpu: float
    rss: float

    @property
    def stdout(self) -> str:
        return self.output.read_text()


def measured(argv: Sequence[str], folder: Path, environment: Mapping[str, str], status: int = 0) -> Measured:
    """Run a command in `folder`, and require this exit status. The next run there replaces its output."""
    output = folder / "stdout"
    with tempfile.NamedTemporaryFile("r") as figures, output.open("wb") as file:
        command = [sys.executable, "-S", "-c", _LAUNCHER, figures.name, *argv]
        done = subprocess.run(command, cwd=folder, env=environment, stdout=file, stderr=subprocess.PIPE, text=True)
        assert done.returncode == status, done.stderr[-3000:]

        cpu, rss = map(float, figures.read().split())
    return Measured(output, done.stderr, cpu, rss)
