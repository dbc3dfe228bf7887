"""Start a container under its own supervisor process.

The environment may contain secrets, so it is passed through a memfd and never written to disk.
"""

import asyncio
import fcntl
import json
import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from moorage.core.errors import ExternalError
from moorage.node.pods import shim
from moorage.node.pods.container import SETUP_POLL, Run, read_running
from moorage.node.pods.source import Source
from moorage.process import linux
from moorage.process.files import create_directory, write_if_changed

_SOURCES = (Path(shim.__file__), Path(shim.__file__).with_name("stage.py"), Path(linux.__file__))


class StartError(ExternalError):
    """A container could not be started at all."""


@dataclass(frozen=True, slots=True)
class LaunchSpec:
    """A container's launch specification.

    Attributes:
        arguments: bubblewrap arguments, without the environment. Host paths have type `Source`.
        identity: the UID and GID inside the sandbox.
        log: the file for stdout and stderr.
        user: the host UID and GID, or None for the node's own.
    """

    arguments: Sequence[str]
    command: Sequence[str]
    environment: Mapping[str, str]
    identity: tuple[int, int]
    log: Path
    user: int | None = None
    log_limit: int = 10 * 2**20
    log_keep: int = 4
    cgroup: Path | None = None
    supervisor: Path = Path(shim.__file__)


def install(folder: Path) -> Path:
    """Copy the supervisor's source into `folder`, so that a package upgrade does not affect a running node."""
    create_directory(folder, 0o700)
    for source in _SOURCES:
        write_if_changed(folder / source.name, source.read_bytes(), 0o644)
    return folder / _SOURCES[0].name


async def start(folder: Path, launch: LaunchSpec, working_directory: str = "/") -> Run:
    """Start a container, and return once it is running or has failed. Raises StartError."""
    bwrap = _bubblewrap()
    _require_kernel_calls()
    facts = _write_facts(folder, launch, working_directory)
    shim_pid = await _spawn(folder, launch.supervisor, _spec_memfd(launch, {**facts, "bwrap": bwrap}))
    run = Run(folder, launch.environment, launch.identity, working_directory, running=read_running(folder))
    run.follow(shim_pid)
    if run.running is None and not run.ended.is_set():
        await run.ended.wait()
    await _wait_for_exec(run, bwrap)
    return run


def _bubblewrap() -> str:
    found = shutil.which("bwrap")
    if found is None:
        raise StartError("bwrap", "is not installed", "apt-get install bubblewrap")
    return os.path.realpath(found)


def _require_kernel_calls() -> None:
    """Refuse to start a container that the node could neither watch nor stop."""
    try:
        linux.check_calls()
    except OSError as error:
        raise StartError("memfd and pidfd calls", str(error), "Run `moorage doctor`") from error


def _write_facts(folder: Path, launch: LaunchSpec, working_directory: str) -> dict[str, Any]:
    """Record the non-secret facts that a later node needs to adopt the run."""
    create_directory(folder, 0o700)
    facts = {
        "identity": list(launch.identity),
        "workingDirectory": working_directory,
        "log": {"path": str(launch.log), "limit": launch.log_limit, "keep": launch.log_keep},
        "cgroup": str(launch.cgroup) if launch.cgroup else None,
    }
    shim.write_json(str(folder), "spec.json", facts)
    return facts


def _spec_memfd(launch: LaunchSpec, facts: Mapping[str, Any]) -> int:
    """Write the supervisor's specification to a memfd."""
    setenv = [part for name, value in launch.environment.items() for part in ("--setenv", name, value)]
    spec = {
        **facts,
        "arguments": [*launch.arguments, "--clearenv", *setenv],
        "sources": [index for index, word in enumerate(launch.arguments) if isinstance(word, Source)],
        "user": launch.user,
        "command": list(launch.command),
        "environment": dict(launch.environment),
    }
    spec_fd = linux.memfd_create("spec")
    with open(spec_fd, "w", closefd=False) as out:
        json.dump(spec, out)
    return spec_fd


async def _wait_for_exec(run: Run, bwrap: str) -> None:
    """Wait until bubblewrap has exec'd the command. Before that, signals and exec would not reach the container."""
    while run.running is not None and not run.ended.is_set() and _program(run.running.pid) in (bwrap, ""):  # noqa: ASYNC110
        await asyncio.sleep(SETUP_POLL)


def _program(pid: int) -> str:
    try:
        return os.readlink(f"/proc/{pid}/exe")
    except OSError:
        return ""


async def _spawn(folder: Path, supervisor: Path, spec_fd: int) -> int:
    """Start the supervisor in a new session, wait for it to report, and return its PID."""
    started, ready = os.pipe()
    try:
        pid = _spawn_process(folder, supervisor, (ready, spec_fd))
        await _closed(started)
    finally:
        os.close(started)
    return pid


def _spawn_process(folder: Path, supervisor: Path, ends: tuple[int, int]) -> int:
    lock = _lock(folder)
    errors = _high(os.open(folder / "shim.log", os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600))
    null = _high(os.open(os.devnull, os.O_RDWR | os.O_CLOEXEC))
    high, spec_fd = map(_high, ends)
    try:
        spawn = partial(
            os.posix_spawn,
            sys.executable,
            [sys.executable, "-I", "-S", str(supervisor), str(folder)],
            {"LANG": "C.UTF-8"},
            file_actions=[
                (os.POSIX_SPAWN_DUP2, null, 0),
                (os.POSIX_SPAWN_DUP2, errors, 1),
                (os.POSIX_SPAWN_DUP2, errors, 2),
                (os.POSIX_SPAWN_DUP2, high, shim.READY_FD),
                (os.POSIX_SPAWN_DUP2, lock, shim.LOCK_FD),
                (os.POSIX_SPAWN_DUP2, spec_fd, shim.SPEC_FD),
            ],
        )
        try:
            return spawn(setsid=True)
        except NotImplementedError:  # as in conda's builds; the supervisor then creates the session itself
            return spawn()
    finally:
        for descriptor in (high, spec_fd, errors, null, lock):
            os.close(descriptor)


def _high(descriptor: int) -> int:
    """Move a descriptor above the range that the spawn's dup2 calls overwrite."""
    high = fcntl.fcntl(descriptor, fcntl.F_DUPFD_CLOEXEC, 10)
    os.close(descriptor)
    return high


def _lock(folder: Path) -> int:
    """Take the run's lock before the supervisor inherits it, so that a live run is never unlocked."""
    first = os.open(folder / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    fcntl.flock(first, fcntl.LOCK_EX | fcntl.LOCK_NB)
    return _high(first)


async def _closed(descriptor: int) -> None:
    """Wait until the other end of a pipe is closed."""
    loop = asyncio.get_running_loop()
    done = asyncio.Event()
    loop.add_reader(descriptor, done.set)
    try:
        await done.wait()
    finally:
        loop.remove_reader(descriptor)
