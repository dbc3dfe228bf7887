"""A shell that records the exit code and the JSON output of each command."""

import json
import os
import pty
import re
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from tests.compatibility.behavior import Result
from tests.compatibility.interface import recorded
from tests.real.ports import free_port
from tests.real.wheels import user_environment

from moorage.node.images.store import default_cache

HAS_JSON = tuple(
    line.replace("cli", "moorage", 1).removesuffix("--output") for line in recorded() if line.endswith(" --output")
)


@dataclass
class RecordingShell:
    """The docs' port is replaced. Exports persist, every prompt is confirmed, and `shell.log` has all output."""

    venv: Path
    home: Path
    port: int = field(default_factory=free_port)
    replacements: dict[str, str] = field(default_factory=dict)
    """Other text to replace, such as an example address. Results name each command as the page has it."""
    exports: list[str] = field(default_factory=list)
    results: list[Result] = field(default_factory=list)

    def __post_init__(self):
        images = self.home / ".cache/moorage/images"
        images.parent.mkdir(parents=True)
        default_cache().mkdir(parents=True, exist_ok=True)
        images.symlink_to(default_cache())

    def paste(self, command):
        """Record a command as it is written, and again with `-o json` if it has that option."""
        if command.startswith("export "):
            self.exports.append(command)
            return

        self.record(command)

        without_variables = re.sub(r"^(\w+=\S+ )*", "", command)
        if f"{without_variables} ".startswith(HAS_JSON) and " -o " not in command:
            self.record(f"{command} -o json")

    def record(self, command):
        done = self.run(command)
        document = json.loads(done.stdout) if command.endswith("-o json") and done.stdout else None
        self.results.append(Result(command, done.returncode, document))

    def localized(self, text):
        """A page's command or edit, with this shell's port and the test's servers."""
        text = text.replace("5000", str(self.port))
        for example, real in self.replacements.items():
            text = text.replace(example, real)
        return text

    def run(self, command):
        script = "\n".join([*self.exports, self.localized(command)])
        environment = {name: value for name, value in user_environment().items() if not name.startswith("XDG_")}
        environment |= {"HOME": str(self.home), "PATH": f"{self.venv}/bin:{environment['PATH']}"}

        keyboard, terminal = pty.openpty()
        try:
            os.write(keyboard, b"yes\n")
            argv = ["bash", "-euo", "pipefail", "-c", script]
            done = subprocess.run(
                argv, cwd=self.home, env=environment, stdin=terminal, capture_output=True, text=True, timeout=900
            )
        finally:
            os.close(keyboard)
            os.close(terminal)

        with (self.home / "shell.log").open("a") as log:
            log.write(f"$ {command}\n{done.stdout}{done.stderr}exit code {done.returncode}\n")
        return done
