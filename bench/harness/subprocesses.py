"""Run modules of this package as subprocesses that take and print JSON, and stop them by PID."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.real.process import Command, Process, poll

ROOT = Path(__file__).parents[2]
ENVIRONMENT = os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, [str(ROOT), os.environ.get("PYTHONPATH")]))}
"""Keeps the caller's PYTHONPATH, which selects the source of another commit in a comparison."""


def argv(module: str, spec: Mapping[str, Any]) -> list[str]:
    """Return the command line that runs a module of this package."""
    return [sys.executable, "-m", f"bench.{module}", json.dumps(spec)]


@contextmanager
def serving(
    module: str, spec: Mapping[str, Any], folder: Path, *, ready: Path, environment: Mapping[str, str] | None = None
) -> Iterator[Process]:
    """Run a server for the duration of the block, after waiting for it to write the file `ready`."""
    ready.unlink(missing_ok=True)
    process = Command(module, argv(module, spec), folder, ENVIRONMENT | dict(environment or {})).start()
    try:
        process.wait_until(ready.exists)
        yield process
    finally:
        process.stop()


def stats(server: Process, ready: Path) -> dict[str, Any]:
    """Signal a server to write its statistics next to the file `ready`, and return them."""
    path = ready.with_suffix(".stats")
    path.unlink(missing_ok=True)
    os.kill(server.pid, signal.SIGUSR1)
    poll(path.exists, what="statistics of a server")
    return json.loads(path.read_text())


def run(module: str, spec: Mapping[str, Any]) -> Any:
    """Run a program to completion and return its output."""
    done = subprocess.run(argv(module, spec), env=ENVIRONMENT, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"bench.{module} exited with {done.returncode}\n{done.stderr[-3000:]}")
    return json.loads(done.stdout)


def start(module: str, spec: Mapping[str, Any]) -> subprocess.Popen[str]:
    """Start a program whose JSON is read later by `result`."""
    return subprocess.Popen(
        argv(module, spec), env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )


def result(child: subprocess.Popen[str]) -> Any:
    """Return the final output of a program started with `start`."""
    text, _ = child.communicate()
    return json.loads(text)


def write_json(path: Path, value: Any) -> None:
    """Write JSON atomically, so that a reader never sees a partial file."""
    temporary = path.with_suffix(".tmp")
    temporary.write_text(json.dumps(value))
    temporary.rename(path)
