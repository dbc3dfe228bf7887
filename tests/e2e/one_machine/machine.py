"""Run `moorage up` in a test directory, next to a real LDAP server.

Tests can stop, kill and restart it on the same data. If a killed machine left pods running, teardown starts it once
more to stop them.
"""

import contextlib
import itertools
import os
import signal
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from tests.cli.runner import run_moorage
from tests.e2e.example import BIND_PASSWORD
from tests.real.directory import Directory, slapd
from tests.real.process import Command, Process

from moorage.node.network.addresses import PODS, SERVICES

STOP_LIMIT = 90.0
"""Seconds allowed for a graceful stop."""
_BLOCKS_PER_WORKER = 16
_block_numbers = itertools.cycle(range(_BLOCKS_PER_WORKER))


@dataclass
class Machine:
    """One-machine mode on `data`, its log in `folder`."""

    folder: Path
    directory: Directory
    process: Process | None = None
    starts: int = 0
    dirty: bool = False
    bind_password: str = BIND_PASSWORD
    arguments: tuple[str, ...] = ()
    data: Path = field(init=False)

    def __post_init__(self) -> None:
        self.data = self.folder / "data"

    @property
    def kubeconfig(self) -> Path:
        return self.data / "kubeconfig"

    @property
    def command(self) -> list[str]:
        argv = [sys.executable, "-m", "moorage.cli", "up", "--data", str(self.data), "--log-level", "info"]
        return [*argv, *self.arguments]

    @property
    def logs(self) -> list[Path]:
        """The log of each start."""
        return sorted(self.folder.glob("up-*.log"))

    def start(self) -> None:
        """Start `moorage up` and wait until it serves."""
        if not self.data.exists():
            _assign_address_blocks(self.data)
        self.starts += 1
        self.process = Command(f"up-{self.starts}", self.command, self.folder, stop_signal=signal.SIGINT).start()
        self.process.stop_limit = STOP_LIMIT
        self.process.wait_until(self._announced, limit=60)

    def _announced(self) -> bool:
        return self.process is not None and f"kubeconfig: {self.kubeconfig}" in self.process.log.read_text()

    def stop(self) -> int:
        """Stop it as Ctrl-C does, and return the exit code."""
        assert self.process is not None
        code = self.process.stop()
        self.process, self.dirty = None, False
        return code

    def kill(self) -> None:
        """Kill only the `moorage up` process. Its pods keep running."""
        assert self.process is not None
        self.process.child.kill()
        self.process.child.wait()
        self.process, self.dirty = None, True

    def run(self, *words: str) -> str:
        """Run a `moorage` command against this machine, assert that it succeeds, and return its output."""
        done = run_moorage(words, self.folder, env=os.environ | {"KUBECONFIG": str(self.kubeconfig)})
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def pods(self) -> dict[int, str]:
        """The command lines, by PID, of the processes that belong to this machine's pods."""
        found = {}
        for entry in Path("/proc").iterdir():
            if entry.name.isdigit():
                words = command_line(int(entry.name))
                if str(self.data / "node" / "pods") in words:
                    found[int(entry.name)] = words
        return found


def _assign_address_blocks(data: Path) -> None:
    """Record address blocks that no parallel test can claim while this machine restarts.

    Other machines claim a /20 by its first address, so each pytest worker takes the upper halves of its own blocks.
    """
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    number = worker * _BLOCKS_PER_WORKER + next(_block_numbers)
    data.mkdir(0o700, parents=True)
    (data / "node").mkdir(0o700)
    for name, network in (("services", SERVICES), ("addresses", PODS)):
        upper_halves = list(network.subnets(new_prefix=21))[1::2]
        (data / "node" / name).write_text(f"{upper_halves[number % len(upper_halves)]}\n")


def command_line(pid: int) -> str:
    """The arguments of a process; "" when it has ended."""
    try:
        return (Path("/proc") / str(pid) / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace").strip()
    except OSError:
        return ""


def alive(pid: int) -> bool:
    """Whether a process exists and has not ended."""
    try:
        os.kill(pid, 0)
    except OSError:
        return False
    return True


@contextlib.contextmanager
def machine(folder: Path, *arguments: str) -> Iterator[Machine]:
    """Start an LDAP server and a machine. `arguments` go to `moorage up`."""
    with slapd(folder / "slapd") as directory:
        instance = Machine(folder, directory, arguments=arguments)
        try:
            instance.start()
            yield instance
        finally:
            if instance.process is None and instance.dirty:
                instance.start()
            if instance.process is not None:
                instance.stop()
            left = instance.pods()
            assert not left, f"processes are left: {left}"
