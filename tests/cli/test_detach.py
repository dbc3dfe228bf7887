"""`moorage up --detach` and `moorage down`."""

import os
import select
import shutil
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from unittest.mock import Mock

import pytest
from tests.cli.runner import run_moorage
from tests.node.conftest import pod

from moorage.app.machine.data_lock import lock_data
from moorage.app.machine.detach import start_detached
from moorage.app.machine.down import stop_machine
from moorage.app.machine.state import State, process_in
from moorage.app.wait.watch import until
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import PODS
from moorage.node.pods.container import alive, read_running
from moorage.node.pods.orphans import live_runs
from moorage.process.linux import pidfd_open, pidfd_send_signal

pytestmark = pytest.mark.slow


@pytest.fixture
def data(tmp_path, moorage):
    yield tmp_path / "data"
    assert moorage("down", "--data", tmp_path / "data").returncode == 0


def kill(data):
    with open(pidfd_open(process_in(data, State.RUNNING)), "rb") as process:
        pidfd_send_signal(process.fileno(), signal.SIGKILL)
        select.select([process], [], [])


def test_start_returns_a_ready_machine_and_can_be_repeated(data, moorage):
    first = moorage("up", "--detach", "--data", "data")
    assert (first.returncode, first.stdout) == (0, f"kubeconfig: {data}/kubeconfig\n")
    namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: openstack}}"
    assert moorage("apply", "-f", "-", "--kubeconfig", data / "kubeconfig", given=namespace).returncode == 0
    pid = process_in(data, State.RUNNING)
    again = moorage("up", "--detach", "--data", data)
    assert (again.returncode, again.stdout, process_in(data, State.RUNNING)) == (0, first.stdout, pid)
    assert "already running" in again.stderr
    assert moorage("down", "--data", data).stdout == f"stopped {data}\n"
    assert moorage("up", "--detach", "--data", data).returncode == 0
    assert process_in(data, State.READY) not in (None, pid)


def test_running_machine_names_the_options_that_it_ignores(data, moorage):
    start = ("up", "--detach", "--data", data)
    assert moorage(*start, "--history=1m").returncode == 0
    assert moorage(*start, "--history=1m", "--no-publish").stderr == "already running\n"

    for option in ("--history=2m", "--forget=history", "--exact"):
        done = moorage(*start, option)
        assert done.returncode == 0
        assert done.stderr.startswith("warning: the machine is already running, so --history did not change\n")


def test_default_machine_is_used_only_without_any_kubeconfig(tmp_path):
    home = {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}
    home |= {f"XDG_{name}_HOME": str(tmp_path / name) for name in ("CACHE", "CONFIG", "DATA", "STATE")}

    def run(*arguments, **variables):
        return run_moorage(arguments, tmp_path, env=home | variables)

    assert run("up", "--detach").returncode == 0
    try:
        assert "nothing is declared here" in run("status").stdout

        refused = [
            run("status", KUBECONFIG="missing"),
            run("status", KUBECONFIG=""),
            run("status", KUBERNETES_SERVICE_HOST="127.0.0.1"),
            run("status", "--kubeconfig=missing"),
            run("status", "--context=moorage"),
            run("run"),
        ]

        usual = tmp_path / ".kube/config"
        usual.parent.mkdir()
        usual.symlink_to("unmounted")
        refused.append(run("status"))
        usual.unlink()
    finally:
        run("down")

    for done in (*refused, run("status")):
        assert "kubeconfig not found" in done.stderr, done.args


@pytest.mark.acceptance
def test_concurrent_starts_both_succeed(data):
    argv = [sys.executable, "-m", "moorage.cli", "up", "--detach", "--data", data]
    with ThreadPoolExecutor() as pool:
        assert list(pool.map(subprocess.call, [argv, argv])) == [0, 0]


def test_start_that_loses_the_race_leaves_no_process(data, monkeypatch):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as loser, monkeypatch.context() as patch:
        patch.setattr(subprocess, "Popen", Mock(return_value=loser))
        patch.setattr("moorage.app.machine.detach.process_in", Mock(side_effect=[None, os.getpid()]))

        assert start_detached(data, [], print) == 0
        assert loser.poll() is not None


@pytest.mark.acceptance
@pytest.mark.parametrize("option", ["--port={}", "--metrics-bind=127.0.0.1:{}", "--publish=openstack/keystone={}"])
def test_failed_start_prints_its_cause(option, data, moorage):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        result = moorage("up", "--detach", "--data", data, option.format(port))
    assert (result.returncode, result.stdout) == (3, "")
    assert f"{port}" in next(line for line in result.stderr.splitlines() if line.startswith("error: "))
    assert process_in(data, State.RUNNING) is None


def test_invalid_option_keeps_its_exit_code(data, moorage):
    result = moorage("up", "--detach", "--data", data, "--log-level=loud")
    assert result.returncode == 2
    assert "is not a log level" in result.stderr


def test_down_without_a_machine_creates_nothing(data, moorage):
    result = moorage("down", "--data", data)
    assert (result.returncode, result.stdout, data.exists()) == (0, f"nothing is running on {data}\n", False)


def test_down_ignores_a_copied_directory_and_a_killed_machine(data, tmp_path, moorage):
    moorage("up", "--detach", "--data", data)
    shutil.copytree(data, tmp_path / "copy")
    assert "nothing is running" in moorage("down", "--data", "copy").stdout
    assert process_in(data, State.READY)
    kill(data)
    assert "nothing is running" in moorage("down", "--data", data).stdout


def test_down_does_not_signal_a_pid_that_lost_the_lock(data, monkeypatch):
    with lock_data(data):
        pass
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as successor:
        monkeypatch.setattr(
            "moorage.app.machine.down.running_machines", Mock(return_value={successor.pid: data / "lock"})
        )
        stop_machine(data, 5)
    assert successor.returncode == 0


def test_down_does_not_signal_a_backup(data, moorage):
    with lock_data(data):
        result = moorage("down", "--data", data)
    assert result.returncode == 3
    assert "in use by a backup" in result.stderr


def test_down_reports_a_machine_that_does_not_stop(data, moorage):
    moorage("up", "--detach", "--data", data)
    pid = process_in(data, State.RUNNING)
    os.kill(pid, signal.SIGSTOP)
    result = moorage("down", "--data", data, "--timeout", "1s")
    os.kill(pid, signal.SIGCONT)
    assert result.returncode == 1
    assert "has not stopped after 1 s" in result.stderr


async def start_pod(data):
    async with Client(load_kubeconfig(data / "kubeconfig")) as client:
        await client.create(PODS, pod("survivor", "sleep", "infinity"))
        async with aclosing(until(client, PODS, Key("default", "survivor"))) as states:
            async for state in states:
                if state["status"].get("phase") == "Running":
                    break


@pytest.mark.e2e
async def test_machine_is_restored_after_its_directory_is_lost(data, moorage):
    moorage("up", "--detach", "--data", data)
    await start_pod(data)
    container = read_running(*live_runs(*data.glob("node/pods/*")))
    assert moorage("backup", "backup.tar.gz", "--data", data).returncode == 0
    shutil.rmtree(data)

    assert "moorage down" in moorage("restore", "backup.tar.gz", "--data", data).stderr
    assert "nothing is running" in moorage("down", "--data", "other").stdout
    assert moorage("down", "--data", data).stdout == f"stopped {data}\n"
    assert not alive(container.pid, container.ticks)

    for name in ("node/pods", "volumes/survived"):
        (data / name).mkdir(parents=True, exist_ok=True)
    assert moorage("restore", "backup.tar.gz", "--data", data).returncode == 0, list(data.rglob("*"))
    assert (data / "before-restore/volumes/survived").exists()
    assert moorage("up", "--detach", "--data", data).returncode == 0
    assert moorage("get", "pod", "survivor", "-n", "default", "--kubeconfig", data / "kubeconfig").returncode == 0


@pytest.mark.e2e
@pytest.mark.acceptance
async def test_machine_is_restored_after_its_directory_is_moved_aside(data, moorage):
    moorage("up", "--detach", "--data", data)
    await start_pod(data)
    container = read_running(*live_runs(*data.glob("node/pods/*")))
    assert moorage("backup", "backup.tar.gz", "--data", data).returncode == 0
    moved = data.rename(data.with_name("moved"))
    assert moorage("restore", "backup.tar.gz", "--data", data).returncode == 0

    refused = moorage("up", "--detach", "--data", data)
    stopped = moorage("down", "--data", moved)

    assert f"`moorage down --data {moved}`" in " ".join(refused.stderr.split())
    assert stopped.stdout == f"stopped {moved}\n"
    assert not alive(container.pid, container.ticks)
    assert moorage("up", "--detach", "--data", data).returncode == 0
    assert moorage("get", "pod", "survivor", "-n", "default", "--kubeconfig", data / "kubeconfig").returncode == 0


@pytest.mark.e2e
async def test_down_stops_the_pods_of_a_killed_machine(data, moorage):
    moorage("up", "--detach", "--data", data)
    await start_pod(data)
    kill(data)
    (folder,) = data.glob("node/pods/*")
    assert live_runs(folder)
    assert moorage("down", "--data", data).stdout == f"stopped {data}\n"
    assert live_runs(folder) == []
