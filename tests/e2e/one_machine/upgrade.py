"""Upgrade a machine from the previous release, and go back, as the upgrade guide says."""

import subprocess
import sys

from tests.compatibility.releases import PREVIOUS
from tests.e2e.cinder.deployment import release_in

from moorage.demo.example_files import with_passwords


class Upgrade:
    """Until `forward` is called, every `moorage` process of the test runs the previous release."""

    def __init__(self, folder, monkeypatch):
        release = release_in(folder, PREVIOUS)
        self.examples = release / "examples"
        self._source = str(release / "src")
        self._backup = folder / "before-upgrade.tar.gz"
        self._monkeypatch = monkeypatch

        for file in self.examples.rglob("*.yaml"):
            file.write_text(with_passwords(file.read_text()))

        monkeypatch.setenv("PYTHONPATH", self._source)

    def forward(self, machine):
        assert machine.stop() == 0
        _moorage(machine, "backup", self._backup)

        self._monkeypatch.delenv("PYTHONPATH")
        _start(machine)

    def back(self, machine):
        assert machine.stop() == 0
        machine.data.rename(machine.data.with_suffix(".upgraded"))

        self._monkeypatch.setenv("PYTHONPATH", self._source)
        _moorage(machine, "restore", self._backup)
        _start(machine)


def _start(machine):
    machine.start()
    _moorage(machine, "up", "--detach")  # waits until the earlier resources work again


def _moorage(machine, *words):
    command = [sys.executable, "-m", "moorage.cli", *map(str, words), f"--data={machine.data}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
