"""Track, signal and adopt one run of a container. `launch.py` starts it.

The run's directory holds the state that survives a node restart (see `shim.py`). The environment may contain secrets,
so only the supervisor keeps it, in memory.
"""

import asyncio
import contextlib
import fcntl
import json
import os
import signal
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from moorage.node.pods import shim
from moorage.node.pods.state_files import read_state, report_damage
from moorage.process.linux import pidfd_open, pidfd_send_signal

_KILLED_SUPERVISOR = 137
_GRACE = 10.0
"""Seconds between SIGTERM and SIGKILL when the pod's own grace period is not known."""
_SETUP_TIMEOUT = 30.0
"""Seconds that a live supervisor gets to write `state.json` before the file counts as lost."""
SETUP_POLL = 0.005
"""Polling interval in seconds during sandbox setup, which takes tens of milliseconds."""


@dataclass(frozen=True, slots=True)
class Running:
    """A running container's host PIDs, with start times that guard against PID reuse."""

    shim: int
    shim_ticks: int
    pid: int
    ticks: int
    started_at: str


@dataclass(frozen=True, slots=True)
class Exit:
    """How a container exited. `start_error` is bubblewrap's message if the command could not start."""

    code: int
    started_at: str
    finished_at: str
    start_error: str = ""
    out_of_memory: bool = False


@dataclass(slots=True)
class Run:
    """One run that was started or adopted by this node process."""

    folder: Path
    environment: Mapping[str, str]
    identity: tuple[int, int]
    working_directory: str = "/"
    running: Running | None = None
    exit: Exit | None = None
    ended: asyncio.Event = field(default_factory=asyncio.Event)
    _pidfd: int = -1

    def signal(self, number: int) -> None:
        """Signal the container's main process, if it is still running."""
        if self.running is not None and self.exit is None:
            send(self.running.pid, self.running.ticks, number)

    async def stop(self, *, as_failed: bool = False) -> None:
        """Stop the container with SIGTERM, then SIGKILL.

        Args:
            as_failed: discard the exit code, so that an interrupted Job that exits with 0 does not count as complete.
        """
        if self.ended.is_set():
            return
        self.signal(signal.SIGTERM)
        try:
            async with asyncio.timeout(_GRACE):
                await self.ended.wait()
        except TimeoutError:
            self.signal(signal.SIGKILL)
            await self.ended.wait()
        if as_failed:
            (self.folder / "exit.json").unlink(missing_ok=True)
            self.exit = _lost(self.running)

    def follow(self, shim_pid: int) -> None:
        """Watch the supervisor, and set `exit` and `ended` when it exits."""
        try:
            self._pidfd = pidfd_open(shim_pid)
        except ProcessLookupError:
            self._gone(shim_pid)
            return
        asyncio.get_running_loop().add_reader(self._pidfd, self._gone, shim_pid)

    def forget(self) -> None:
        """Stop watching, and leave the container running."""
        if self._pidfd >= 0:
            asyncio.get_running_loop().remove_reader(self._pidfd)
            os.close(self._pidfd)
            self._pidfd = -1

    def _gone(self, shim_pid: int) -> None:
        self.forget()
        with contextlib.suppress(ChildProcessError):  # adopted: the supervisor is a child of init
            os.waitpid(shim_pid, os.WNOHANG)
        self.exit = read_exit(self.folder) or _lost(self.running)
        self.ended.set()


async def adopt(folder: Path) -> Run:
    """Take over the run in `folder`. A run with damaged records is stopped; `exit` is set if it no longer runs."""
    for name in ("spec.json", "state.json", "exit.json"):
        report_damage(folder / name)
    running = await _await_start(folder)
    spec = read_state(folder / "spec.json")
    identity, directory = (spec["identity"], spec["workingDirectory"]) if spec else ((0, 0), "/")
    run = Run(folder, _environment(running), (identity[0], identity[1]), directory, running=running)
    if is_supervised(folder) and running is not None and alive(running.shim, running.shim_ticks):
        run.follow(running.shim)
        if spec is None:  # probes and hooks cannot run without the container's identity
            await run.stop(as_failed=True)
        return run
    run.exit = read_exit(folder) or _lost(running)
    run.ended.set()
    return run


async def _await_start(folder: Path) -> Running | None:
    """Wait for a starting supervisor to write `state.json`. If that record is lost, kill the run."""
    loop = asyncio.get_running_loop()
    deadline = loop.time() + _SETUP_TIMEOUT
    while is_supervised(folder):
        written = (folder / "state.json").exists()
        if running := read_running(folder):
            return running
        if written or loop.time() >= deadline:
            _kill_supervisor(folder)
        await asyncio.sleep(SETUP_POLL)
    return read_running(folder)


def _kill_supervisor(folder: Path) -> None:
    """Find a run's supervisor by the lock that it holds and kill it, which also kills the container."""
    for pid in map(int, filter(str.isdecimal, os.listdir("/proc"))):
        with contextlib.suppress(OSError, IndexError):  # the process exited, or belongs to another user
            ticks = shim.start_ticks(pid)
            is_supervisor = b"/shim.py\0" in Path(f"/proc/{pid}/cmdline").read_bytes()
            if is_supervisor and (folder / "lock").samefile(f"/proc/{pid}/fd/{shim.LOCK_FD}"):
                send(pid, ticks, signal.SIGKILL)


def _environment(running: Running | None) -> Mapping[str, str]:
    """Read the container's environment from its supervisor, if that is still running."""
    if running is None or not alive(running.shim, running.shim_ticks):
        return {}
    try:
        with open(f"/proc/{running.shim}/fd/{shim.SPEC_FD}") as spec:
            found: dict[str, str] = json.load(spec)["environment"]
    except OSError, ValueError:
        return {}
    return found


def is_supervised(folder: Path) -> bool:
    """Whether a supervisor holds the lock of this run."""
    try:
        descriptor = os.open(folder / "lock", os.O_RDONLY | os.O_CLOEXEC)
    except FileNotFoundError:
        return False
    try:
        fcntl.flock(descriptor, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    else:
        return False
    finally:
        os.close(descriptor)


def alive(pid: int, ticks: int) -> bool:
    """Whether `pid` is still the process that started at `ticks`."""
    try:
        return shim.start_ticks(pid) == ticks
    except OSError, IndexError:
        return False


def send(pid: int, ticks: int, number: int) -> None:
    """Signal a process, unless it has exited or its PID was reused."""
    with contextlib.suppress(ProcessLookupError):
        descriptor = pidfd_open(pid)
        try:
            if alive(pid, ticks):
                pidfd_send_signal(descriptor, number)
        finally:
            os.close(descriptor)


def read_running(folder: Path) -> Running | None:
    """Read the start record, if there is one."""
    facts = read_state(folder / "state.json")
    if facts is None:
        return None
    return Running(facts["shim"], facts["shimTicks"], facts["pid"], facts["ticks"], facts["startedAt"])


def read_exit(folder: Path) -> Exit | None:
    facts = read_state(folder / "exit.json")
    if facts is None:
        return None
    start_error = facts.get("startError", "")
    return Exit(facts["exitCode"], facts["startedAt"], facts["finishedAt"], start_error, facts["oom"])


def _lost(running: Running | None) -> Exit:
    """The exit of a run whose supervisor was itself killed. The sandbox died with it."""
    return Exit(_KILLED_SUPERVISOR, running.started_at if running else shim.now(), shim.now())
