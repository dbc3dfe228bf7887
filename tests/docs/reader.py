"""Run a page's commands as a reader would, with a checkout, a shell and the kubeconfig of a running machine.

A failed command raises AssertionError with its output. If kubectl is not installed, the commands of the pages for
Kubernetes that use it are skipped.
"""

import asyncio
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

import yaml
from tests.docs.commands import ROOT
from tests.e2e import example
from tests.e2e.one_machine.machine import Machine
from tests.examples import EXAMPLES
from tests.real.kubectl import MACHINE

from moorage.core.meta import JsonObject


def copy(folder: Path) -> Path:
    """Copy the repository files that the commands use."""
    checkout = folder / "checkout"
    shutil.copytree(EXAMPLES, checkout / "examples")
    shutil.copytree(ROOT / "deploy" / "monitoring", checkout / "deploy" / "monitoring")
    return checkout


def fill_in_directory(starter: Path, url: str) -> None:
    """Point the file of `moorage init ldap` at a server with the example's entries."""
    text = re.sub("<REPLACE.*>", example.BIND_PASSWORD, starter.read_text())
    text = text.replace("ldaps://ldap.example.org", url).replace("dc=example,dc=org", "dc=planetexpress,dc=com")
    starter.write_text(text.replace("ou=groups", "ou=people"))


def _identity(document: JsonObject) -> tuple[str, str]:
    return document["kind"], document["metadata"]["name"]


@dataclass(frozen=True)
class BareMachine:
    """One-machine mode without a directory or other servers."""

    data: Path

    @property
    def kubeconfig(self) -> Path:
        return self.data / "kubeconfig"


@dataclass
class Reader:
    """A shell whose exports persist. `environment` has the variables a page assumes, and `places` maps its addresses.

    The files that `moorage init` writes are filled in from the folders of the checkout that `examples` names.
    """

    up: Machine | BareMachine
    checkout: Path
    environment: Mapping[str, str] = field(default_factory=dict)
    places: Mapping[str, str] = field(default_factory=dict)
    examples: Sequence[str] = ()
    has_kubectl: bool = MACHINE.exists()
    exported: list[str] = field(default_factory=list)

    async def run(self, command: str) -> str:
        """Run one command and return its output. Raises AssertionError if it fails."""
        if "kubectl" in command and not self.has_kubectl:
            return ""
        if command.startswith("export "):
            self.exported.append(self._mapped(command))
            return ""
        output = await asyncio.to_thread(self._type, command)
        if self.examples and "moorage init" in command:
            for name in re.findall(r"^wrote (\S+)", output, re.MULTILINE):
                self._fill_in(self.checkout / name)
        return output

    def _fill_in(self, starter: Path) -> None:
        """Replace each resource by the example of the same kind and name, with the Secrets that the example names."""
        files = [file for folder in self.examples for file in (self.checkout / folder).glob("*.yaml")]
        examples = {_identity(item): item for file in files for item in yaml.safe_load_all(file.read_text())}

        written = [item for item in yaml.safe_load_all(starter.read_text()) if item["kind"] != "Secret"]
        resources = [examples[_identity(item)] for item in written]

        text = json.dumps([item.get("spec") for item in resources])
        secrets = [item for (kind, name), item in examples.items() if kind == "Secret" and f'"{name}"' in text]
        starter.write_text(yaml.safe_dump_all([*secrets, *resources]))

    def _type(self, command: str) -> str:
        script = "; ".join(["set -euo pipefail", *self.exported, self._mapped(command)])
        environment = {
            **os.environ,
            **self.environment,
            "HOME": str(self.checkout),
            "KUBECONFIG": str(self.up.kubeconfig),
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        }
        done = subprocess.run(
            ["bash", "-c", script], cwd=self.checkout, env=environment, capture_output=True, text=True, timeout=800
        )
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
        return done.stdout

    def _mapped(self, command: str) -> str:
        places = {
            "/var/lib/moorage": str(self.up.data),
            "$PWD/data": str(self.up.data),
            "/tmp/rendered": str(self.checkout / "rendered"),
            **self.places,
        }
        for written, real in places.items():
            command = command.replace(written, real)
        return command
