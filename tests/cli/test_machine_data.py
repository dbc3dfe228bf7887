"""Which machine a command without `--data` uses, and what a machine remembers between starts."""

import json
import os
import shlex
import shutil
import socket
import sqlite3
from contextlib import closing

import pytest
from tests.cli.runner import run_moorage

from moorage.app.machine.remembered_options import (
    RECORD,
    earlier_options,
    remember_options,
    remembered_options,
)
from moorage.core.errors import StorageError
from moorage.node.network.publish import PUBLISHED, parse_publications

pytestmark = pytest.mark.integration
PORTS = parse_publications(["openstack/keystone=127.0.0.1:5000", "openstack/rabbitmq:5672=[::1]:5672"])


def unused_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def write_kubeconfig(path, name="moorage"):
    config = {
        "clusters": [{"name": name, "cluster": {"server": f"https://127.0.0.1:{unused_port()}"}}],
        "contexts": [{"name": name, "context": {"cluster": name}}],
        "current-context": name,
    }
    path.write_text(json.dumps(config))
    return path


@pytest.fixture
def stopped(tmp_path):
    data = tmp_path / "my data"
    data.mkdir()
    (data / "lock").touch()
    write_kubeconfig(data / "kubeconfig")
    with closing(sqlite3.connect(data / "store.db")) as store:
        store.execute("CREATE TABLE objects (name)")
    return data


@pytest.fixture
def default(tmp_path):
    return tmp_path / ".local/share/moorage"


@pytest.fixture
def run(tmp_path, stopped):
    def run(*arguments, **variables):
        env = os.environ | {"HOME": str(tmp_path), "KUBECONFIG": str(stopped / "kubeconfig")} | variables
        return run_moorage(arguments, tmp_path, env=env)

    return run


def test_down_and_backup_follow_the_kubeconfig(run, stopped):
    assert run("down").stdout == f"nothing is running on {stopped}\n"
    assert run("backup", "all.tar.gz").stdout == f"backed up {stopped} to all.tar.gz\n"


@pytest.mark.parametrize("command", ["down", "backup all.tar.gz"])
def test_a_command_that_could_mean_two_machines_is_refused(run, stopped, default, tmp_path, command):
    shutil.copytree(stopped, default)

    done = run(*command.split())

    assert (done.returncode, done.stdout) == (2, "")
    assert f"--data '{stopped}'" in done.stderr
    assert f"--data {default}" in done.stderr
    assert not (tmp_path / "all.tar.gz").exists()


def test_up_and_restore_never_follow_the_kubeconfig(run, stopped, default):
    done = run("up", "--print-unit")
    assert f"--data={default}" in done.stdout
    assert f"--data '{stopped}'" in done.stderr

    run("backup", "all.tar.gz")
    assert f"restored all.tar.gz to {default}\n" in run("restore", "all.tar.gz").stdout


def test_an_explicit_directory_wins_silently(run, default):
    done = run("down", "--data", default)
    assert (done.stdout, done.stderr) == (f"nothing is running on {default}\n", "")


def test_a_machine_that_is_not_the_current_context_is_ignored(run, stopped, default, tmp_path):
    other = write_kubeconfig(tmp_path / "cluster", "production")
    done = run("down", KUBECONFIG=f"{other}:{stopped}/kubeconfig")
    assert done.stdout == f"nothing is running on {default}\n"


def test_status_says_how_to_start_a_stopped_machine(run, stopped):
    done = run("status")
    assert done.returncode == 3
    assert f"`moorage up --detach --data '{stopped}'`" in done.stderr


LOCAL = {"publish": ["a/b=127.0.0.1:5000"], "allow-private-networks": ["127.0.0.0/24"]}
PORTABLE = {"log-level": ["info"]}


def test_addresses_are_reused_only_on_the_same_host_and_directory(stopped, tmp_path, monkeypatch):
    assert remembered_options(stopped) == ({}, {})
    remember_options(stopped, LOCAL | PORTABLE)
    assert remembered_options(stopped) == (LOCAL | PORTABLE, {})

    assert remembered_options(shutil.copytree(stopped, tmp_path / "copy")) == (PORTABLE, LOCAL)
    monkeypatch.setattr(socket, "gethostname", lambda: "another-host")
    assert remembered_options(stopped) == (PORTABLE, LOCAL)


def test_a_restore_drops_addresses_even_with_the_same_host_name_and_path(run, stopped):
    remember_options(stopped, LOCAL | PORTABLE)
    run("backup", "all.tar.gz")
    shutil.rmtree(stopped)

    done = run("restore", "all.tar.gz", "--data", stopped)

    assert "--allow-private-networks=127.0.0.0/24 --publish=a/b=127.0.0.1:5000" in done.stderr
    assert remembered_options(stopped) == (PORTABLE, LOCAL)


def test_the_record_of_release_0_4_is_read_and_replaced(stopped):
    ports = {"publish": LOCAL["publish"]}
    (stopped / "published.json").write_text(json.dumps({"machine": f"{socket.gethostname()}:{stopped}"} | ports))
    assert remembered_options(stopped).reused == ports

    remember_options(stopped, {})
    assert remembered_options(stopped) == ({}, {})


@pytest.mark.parametrize("text", ["[]", "{", '{"machine": "", "port": 1}', '{"machine": "", "data": ["/"]}'])
def test_a_damaged_record_is_reported(stopped, text):
    (stopped / RECORD).write_text(text)
    with pytest.raises(StorageError, match="delete it"):
        remembered_options(stopped)


@pytest.mark.slow
def test_an_unusable_remembered_option_stops_the_start(run, stopped):
    remember_options(stopped, {"nfs-mount": [f"nfs.test:/volumes={stopped}/missing"]})
    done = run("up", "--data", stopped)
    assert done.returncode == 2
    assert "--forget nfs-mount" in done.stderr


def test_earlier_options_can_be_pasted():
    metadata = {"namespace": "openstack", "name": "rabbitmq", "annotations": {PUBLISHED: "5672=[::1]:5672"}}
    option, value = shlex.split(earlier_options([{"metadata": metadata}, {"metadata": {"name": "other"}}]))
    assert (option, parse_publications([value])) == ("--publish", PORTS[1:])


@pytest.fixture
def listens_after_start(run):
    def listens(port, *options, **variables):
        try:
            assert run("up", "--detach", "--data", "data", *options, **variables).returncode == 0
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", port)) == 0
        finally:
            run("down", "--data", "data")

    return listens


@pytest.mark.slow
def test_a_restart_keeps_its_ports_and_notifies_systemd(listens_after_start):
    port = unused_port()
    assert listens_after_start(port, "--publish", f"default/web={port}")

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("")  # Linux chooses an abstract address
        manager.settimeout(30)
        assert listens_after_start(port, "--no-exact", NOTIFY_SOCKET=f"@{manager.getsockname()[1:].decode()}")
        assert manager.recv(64) == b"READY=1"


@pytest.mark.slow
def test_no_publish_forgets_the_ports(listens_after_start, tmp_path):
    port = unused_port()
    data = tmp_path / "data"
    data.mkdir()
    remember_options(data, {"publish": [f"default/web={port}"]})

    assert not listens_after_start(port, "--no-publish")
    assert remembered_options(data) == ({}, {})


@pytest.mark.acceptance
def test_a_restart_keeps_its_options_until_they_are_cleared(listens_after_start, tmp_path):
    port = unused_port()
    data = tmp_path / "data"
    assert listens_after_start(port, f"--metrics-bind=127.0.0.1:{port}", "--allow-private-networks=127.0.0.0/24")

    assert listens_after_start(port)
    assert "reusing --allow-private-networks=127.0.0.0/24 --metrics-bind" in (data / "up.log").read_text()

    assert not listens_after_start(port, "--forget", "metrics-bind", "--no-private-networks")
    assert remembered_options(data) == ({}, {})
