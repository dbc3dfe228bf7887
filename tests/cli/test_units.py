"""Which ports listen when the command of a systemd unit runs."""

import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys

import pytest
from tests.real.ports import free_port
from tests.real.process import poll

from moorage.app.machine.remembered_options import RECORD
from moorage.app.machine.state import State, process_in

pytestmark = pytest.mark.slow
METRICS = "metrics-bind"
PUBLISH = "publish"


class Machine:
    def __init__(self, moorage, data):
        self.moorage = moorage
        self.data = data
        self.ports = {METRICS: free_port(), PUBLISH: free_port()}
        self.values = {METRICS: f"127.0.0.1:{self.ports[METRICS]}", PUBLISH: f"a/b=127.0.0.1:{self.ports[PUBLISH]}"}

    def options(self, *names):
        return [f"--{name}={self.values[name]}" for name in names]

    def remember(self, *names, file=RECORD):
        """Write the record of an earlier release."""
        record = {"machine": f"{socket.gethostname()}:{self.data}"} | {name: [self.values[name]] for name in names}
        (self.data / file).write_text(json.dumps(record))

    def by_hand(self, *names):
        return [sys.executable, "-m", "moorage.cli", "up", f"--data={self.data}", *self.options(*names)]

    def released_unit(self, *names):
        """0.4.0 and 0.5.0 both print this."""
        return [sys.executable, "-P", "-m", "moorage.cli", "up", f"--data={self.data}", *self.options(*names)]

    def printed_unit(self, *options):
        done = self.moorage("up", "--data", self.data, "--print-unit", *options)
        return shlex.split(re.search("ExecStart=(.*)", done.stdout)[1])

    def serves(self, command, **variables):
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=os.environ | variables) as process:
            try:
                assert process.stdout.readline().startswith("kubeconfig: ")
                poll(lambda: process_in(self.data, State.READY), what="the machine is ready")
                return {name for name, port in self.ports.items() if listens(port)}
            finally:
                process.send_signal(signal.SIGTERM)
                process.communicate(timeout=60)

    def roll_back(self):
        assert self.moorage("backup", "all.tar.gz", "--data", self.data).returncode == 0
        self.data.rename(self.data.with_name("upgraded"))
        assert self.moorage("restore", "all.tar.gz", "--data", self.data).returncode == 0


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def machine(moorage, tmp_path):
    (tmp_path / "data").mkdir(mode=0o700)
    return Machine(moorage, tmp_path / "data")


@pytest.mark.acceptance
def test_printed_unit_keeps_its_ports_after_a_rollback(machine):
    machine.serves(machine.by_hand(PUBLISH))
    unit = machine.printed_unit(*machine.options(METRICS))

    machine.roll_back()

    assert machine.serves(unit) == {METRICS, PUBLISH}


def test_removal_from_a_printed_unit_closes_the_ports(machine):
    machine.remember(METRICS, PUBLISH)
    options = machine.options(METRICS, PUBLISH)

    edited = [word for word in machine.printed_unit(*options) if word not in options]

    assert machine.serves(edited) == set()


@pytest.mark.parametrize(
    ("flag", "left"), [("--no-publish", [METRICS]), ("--metrics-bind=", [PUBLISH]), ("--exact", [])]
)
def test_cleared_options_are_not_printed(machine, flag, left):
    machine.remember(METRICS, PUBLISH)

    unit = machine.printed_unit(flag)

    assert unit[unit.index("--exact") + 1 :] == machine.options(*left)


def test_damaged_record_warns_when_printing_and_stops_no_unit(machine, moorage):
    (machine.data / RECORD).write_text("{")

    assert RECORD in moorage("up", "--data", machine.data, "--print-unit").stderr
    assert machine.serves(machine.printed_unit(*machine.options(PUBLISH))) == {PUBLISH}


@pytest.mark.acceptance
def test_removal_from_a_released_unit_closes_the_ports(machine):
    assert machine.serves(machine.released_unit(METRICS, PUBLISH)) == {METRICS, PUBLISH}
    assert machine.serves(machine.released_unit()) == set()
    assert machine.serves(machine.released_unit()) == set()


@pytest.mark.acceptance
def test_removal_from_a_handwritten_unit_closes_the_port(machine, tmp_path):
    systemd = {"NOTIFY_SOCKET": str(tmp_path / "notify")}

    assert machine.serves(machine.by_hand(METRICS), **systemd) == {METRICS}
    assert machine.serves(machine.by_hand(), **systemd) == set()


@pytest.mark.slow
def test_unit_with_neither_flag_gets_only_its_own_options(machine):
    machine.remember(METRICS, PUBLISH)

    assert machine.serves(machine.released_unit(METRICS)) == {METRICS}
