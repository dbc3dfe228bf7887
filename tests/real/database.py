"""Shared behaviour of the database servers: a free loopback port, an account for Keystone and restarts.

`stop` keeps the data and the port for the next `start`.
"""

import subprocess
from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

from tests.real.ports import holds
from tests.real.process import Command, Process

NAME = USER = "keystone"


@dataclass
class Database(ABC):
    """A server with an empty database NAME that belongs to USER."""

    folder: Path
    port: int
    password: str = "first-password"
    process: Process | None = field(default=None, init=False)
    engine: ClassVar[str] = ""
    stop_signal: ClassVar[int] = 15

    @property
    def data(self) -> Path:
        return self.folder / "data"

    @abstractmethod
    def prepare(self) -> None:
        """Create the data directory."""

    @abstractmethod
    def sql(self, text: str) -> str:
        """Run statements as the server's owner over its socket, and return tab-separated rows."""

    @abstractmethod
    def set_password(self, password: str) -> None:
        """Change USER's password. Existing connections stay open."""

    @abstractmethod
    def _argv(self) -> list[str]:
        """The command that runs the server in the foreground."""

    @abstractmethod
    def _setup_statements(self) -> Sequence[str]:
        """Statements that create the database and the account."""

    def create(self) -> None:
        """Initialize and start the server, and create the database and the account."""
        self.prepare()
        self.start()
        for statement in self._setup_statements():
            self.sql(statement)

    def start(self) -> None:
        """Start the server and wait until it owns the port and responds to a query."""
        self.process = self._launch(Command(self.engine, self._argv(), self.folder, stop_signal=self.stop_signal))
        self.process.wait_until(self._responds, limit=60)

    def _launch(self, command: Command) -> Process:
        return command.start()

    def _responds(self) -> bool:
        if self.process is None or not holds(self.process.pid, self.port):
            return False
        try:
            self.sql("SELECT 1")
        except subprocess.CalledProcessError:
            return False
        return True

    def stop(self) -> None:
        """Shut down cleanly, keeping the data."""
        if self.process is not None:
            self.process.stop()
            self.process = None


def run_client(argv: Sequence[str], text: str) -> str:
    """Run a command-line client and return its output."""
    return subprocess.run(argv, input=text, check=True, capture_output=True, text=True).stdout
