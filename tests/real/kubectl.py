"""Run the machine's kubectl (1.32) or the one matching the real server's version. Never touches ~/.kube."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from tests.real.kubernetes import BIN

MACHINE, MATCHING = Path("/usr/bin/kubectl"), BIN / "kubectl"


def programs() -> list[Path]:
    """The kubectl programs that this machine has."""
    return [program for program in (MACHINE, MATCHING) if program.exists()]


@dataclass(frozen=True)
class Printed:
    """Exit code and both outputs of one run."""

    code: int
    output: str
    errors: str


@dataclass(frozen=True)
class Kubectl:
    """kubectl bound to one cluster and namespace; `home` keeps its caches."""

    kubeconfig: Path
    home: Path
    namespace: str = "default"
    program: Path = MACHINE

    def command(self, *words: str) -> list[str]:
        """The whole command line, for tests that follow a running kubectl themselves."""
        return [str(self.program), "--kubeconfig", str(self.kubeconfig), "-n", self.namespace, *words]

    @property
    def environment(self) -> dict[str, str]:
        return os.environ | {"HOME": str(self.home)}

    def try_(self, *words: str, given: str = "", limit: float = 60) -> Printed:
        """Run it, whatever the exit code."""
        done = subprocess.run(
            self.command(*words), input=given, capture_output=True, text=True, timeout=limit, env=self.environment
        )
        return Printed(done.returncode, done.stdout, done.stderr)

    def __call__(self, *words: str, given: str = "", limit: float = 60) -> str:
        """Run kubectl, assert that it succeeds, and return its standard output."""
        printed = self.try_(*words, given=given, limit=limit)
        assert printed.code == 0, f"kubectl {' '.join(words)}: {printed.code}\n{printed.output}{printed.errors}"
        return printed.output
