"""Print a demo's numbered steps, their results, and progress while a step is quiet."""

import asyncio
import time
from collections.abc import Iterable

import click

from moorage.core.errors import RefusedError
from moorage.core.printable import printable

_QUIET = 20.0
"""Seconds without output after which a progress line is printed."""


class Console:
    def __init__(self, *, verbose: bool = False) -> None:
        self.verbose = verbose
        self.waiting_for = ""
        self.finished = False
        self._steps = 0
        self._started = self._step_started = self._printed = time.monotonic()

    @property
    def elapsed(self) -> float:
        return time.monotonic() - self._started

    def print(self, line: str) -> None:
        self._printed = time.monotonic()
        click.echo(line)

    def step(self, title: str) -> None:
        self._steps += 1
        self._step_started = time.monotonic()
        self.waiting_for = ""
        self.print(f"{self._steps}. {title}")

    def result(self, text: str) -> None:
        self.print(f"   {printable(text)}")

    def expect(self, holds: object, outcome: str) -> None:
        """Print an outcome that the demo has checked, or raise RefusedError if it does not hold."""
        if not holds:
            raise RefusedError("the demo failed", f"expected: {outcome}", "Run it again with --verbose")
        self.result(outcome)

    def log(self, text: str) -> None:
        """Print a line with the elapsed time, in verbose mode only."""
        if self.verbose:
            self.print(f"[{self.elapsed:5.1f}s] {printable(text)}")

    async def show_progress(self) -> None:
        """Until the demo has finished, report what a quiet step is waiting for."""
        while not self.finished:
            if time.monotonic() - self._printed >= _QUIET:
                reason = f": {self.waiting_for}" if self.waiting_for else ""
                self.result(f"... {time.monotonic() - self._step_started:.0f} s{reason}")
            await asyncio.sleep(1)

    async def keep_running(self, commands: Iterable[str]) -> None:
        """Print commands to try, and wait until the demo is interrupted."""
        self.finished = True
        self.print(f"\nReady in {self.elapsed:.0f} s. Try these commands in another terminal:\n")
        for command in commands:
            self.print(f"  {command}")
        self.print("\nPress Ctrl-C to stop the demo and delete its data.")
        await asyncio.Event().wait()
