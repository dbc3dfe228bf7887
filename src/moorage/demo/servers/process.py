"""Start a child process, wait for a readiness check and stop it by PID.

A failed start raises `NotReady` with the end of the log. Only processes started here are signalled.
"""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from moorage.core.errors import ExternalError
from moorage.demo.servers.ports import holds

_LONGEST_PAUSE = 0.25
TICK = 0.03


class NotReady(ExternalError):
    """A real server did not come up; holds the tail of its log."""


@dataclass
class Process:
    name: str
    child: subprocess.Popen[bytes]
    log: Path
    stop_signal: int = signal.SIGTERM
    stop_limit: float = 20.0
    inner_pid: int | None = None
    """The server, if the child is a wrapper that exits with it."""

    @property
    def pid(self) -> int:
        return self.inner_pid or self.child.pid

    def tail(self, lines: int = 25) -> str:
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-lines:])

    def wait_until(self, ready: Callable[[], bool], *, limit: float = 60.0) -> None:
        """Poll until the check passes. Raises NotReady if the process exits or the limit (seconds) is reached."""
        started = time.monotonic()
        deadline = started + limit

        while not ready():
            # A check can cost as much CPU as a tick lasts, which a slow server needs for its start.
            pause = min(TICK + (time.monotonic() - started) / 10, _LONGEST_PAUSE)
            try:
                code = self.child.wait(timeout=pause)
            except subprocess.TimeoutExpired:
                if time.monotonic() < deadline:
                    continue
                raise NotReady(f"{self.name} is not ready after {limit:.0f} s\n{self.tail()}") from None
            raise NotReady(f"{self.name} ended with {code}\n{self.tail()}")

    def send_signal(self, number: int) -> None:
        if self.child.poll() is None:
            with suppress(ProcessLookupError):  # only the wrapper is left
                os.kill(self.pid, number)

    def stop(self) -> int:
        """Stop the child and return its exit code (negative for a signal)."""
        if self.child.poll() is None:
            self.send_signal(self.stop_signal)
            try:
                self.child.wait(timeout=self.stop_limit)
            except subprocess.TimeoutExpired:
                self.send_signal(signal.SIGKILL)
        return self.child.wait()


@dataclass(frozen=True)
class Command:
    """Runs `argv` in `folder`, logging to `folder/<name>.log`."""

    name: str
    argv: Sequence[str]
    folder: Path
    env: Mapping[str, str] | None = None
    stop_signal: int = signal.SIGTERM

    def start(self) -> Process:
        """Start it; the caller stops it."""
        self.folder.mkdir(parents=True, exist_ok=True)
        log = self.folder / f"{self.name}.log"
        with log.open("ab") as output:
            child = subprocess.Popen(
                list(self.argv), cwd=self.folder, env=self.env, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        return Process(self.name, child, log, self.stop_signal)


@contextmanager
def running(
    command: Command, *, port: int = 0, ready: Callable[[], bool] = lambda: True, limit: float = 60.0
) -> Iterator[Process]:
    """Run the command for the duration of the block, waiting until it owns `port` (0 for none) and `ready` is true."""
    process = command.start()
    try:
        process.wait_until(lambda: (not port or holds(process.pid, port)) and ready(), limit=limit)
        yield process
    finally:
        process.stop()


def poll(question: Callable[[], bool], *, what: str, limit: float = 30.0, interval: float = TICK) -> None:
    """Poll until the check passes, when there is no child process to monitor. Raises TimeoutError."""
    deadline = time.monotonic() + limit
    while not question():
        if time.monotonic() > deadline:
            raise TimeoutError(f"not so after {limit:.0f} s: {what}")
        time.sleep(interval)
