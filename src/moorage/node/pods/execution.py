"""Run a command in a running container with a timeout, using the `entering.py` script."""

import asyncio
import contextlib
import os
import signal
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType

from moorage.node.pods import entering
from moorage.node.pods.container import Run, alive
from moorage.node.pods.launch import StartError

_ENTERING = Path(entering.__file__)
_OUTPUT_LIMIT = 10 * 1024


@dataclass(frozen=True, slots=True)
class ExecResult:
    """A command's exit code (-1 on timeout) and the first 10 KiB of its combined output."""

    code: int
    output: str


async def run_inside(
    run: Run, argv: Sequence[str], timeout: float, more: Mapping[str, str] = MappingProxyType({})
) -> ExecResult:
    """Run a command with the container's environment plus `more`. Raises StartError if the container is not running."""
    running = run.running
    if running is None or run.exit is not None or not alive(running.pid, running.ticks):
        raise StartError("the container", "does not run")
    uid, gid = run.identity
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-I", "-S", str(_ENTERING)),
        *map(str, (running.pid, running.ticks, uid, gid, run.working_directory)),
        *argv,
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
        env={**run.environment, **more},
        start_new_session=True,
    )
    try:
        async with asyncio.timeout(timeout):
            out, _ = await process.communicate()
    except TimeoutError:
        return ExecResult(-1, f"command {argv[0]!r} timed out after {timeout:g}s")
    finally:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(process.pid, signal.SIGKILL)
        await process.wait()
    return ExecResult(process.returncode or 0, out[:_OUTPUT_LIMIT].decode(errors="replace"))
