"""Missing prerequisites, as `moorage doctor`, `moorage demo` and `moorage up` report them."""

import errno
import json
import os
import shutil
import signal
import sys
from unittest.mock import Mock

import pytest
from tests.cli.runner import run_moorage
from tests.real.process import Command, running

from moorage.app.machine import prerequisites

pytestmark = pytest.mark.slow


@pytest.fixture
def bare(tmp_path):
    """The environment of a machine with an empty cache and no programs on its PATH."""
    (tmp_path / "bin").mkdir()
    return os.environ | {"PATH": str(tmp_path / "bin"), "XDG_CACHE_HOME": str(tmp_path / "cache"), "MOORAGE_CACHE": ""}


def failed(result):
    return {check["name"]: check for check in json.loads(result.stdout)["checks"] if not check["ok"]}


def test_doctor_reports_everything_with_one_install_command(bare, tmp_path):
    result = run_moorage(["doctor", "-o", "json"], tmp_path, env=bare)
    assert result.returncode == 1
    assert {"bwrap", "mmdebstrap", "apt sources"} <= failed(result).keys()
    assert "bubblewrap mmdebstrap" in json.loads(result.stdout)["installCommand"]


def test_doctor_names_a_fault_of_every_suite_once(bare, tmp_path):
    checks = json.loads(run_moorage(["doctor", "-o", "json"], tmp_path, env=bare).stdout)["checks"]
    assert [check["name"] for check in checks].count("apt sources") == 1


def test_only_the_cinder_demo_takes_a_ceph_release(tmp_path, bare):
    result = run_moorage(["demo", "--ceph", "20"], tmp_path, env=bare)
    assert "moorage demo cinder --ceph 20" in result.stderr


@pytest.mark.parametrize("demo", prerequisites.DEMO_IMAGES)
def test_a_demo_refuses_before_any_work(demo, bare, tmp_path):
    result = run_moorage(["demo", demo], tmp_path, env=bare)
    assert (result.returncode, result.stdout) == (3, "")
    assert "bubblewrap mmdebstrap" in result.stderr.splitlines()[-1]
    assert not (tmp_path / "cache").exists()


def test_cached_images_need_no_build_tools(bare, tmp_path, monkeypatch):
    monkeypatch.delenv("MOORAGE_CACHE", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", bare["XDG_CACHE_HOME"])
    for recipe in prerequisites.unbuilt(["moorage/keystone:30.0.0-trixie"]):
        (prerequisites.default_cache() / recipe.folder_name / "root").mkdir(parents=True)
    assert failed(run_moorage(["doctor", "delegation", "-o", "json"], tmp_path, env=bare)).keys() == {"bwrap"}
    assert "mmdebstrap" in failed(run_moorage(["doctor", "cinder", "-o", "json"], tmp_path, env=bare))


def test_a_sandbox_that_cannot_start_is_reported(bare, tmp_path):
    (tmp_path / "bin" / "bwrap").symlink_to("/bin/false")
    assert "user namespaces" in failed(run_moorage(["doctor", "-o", "json"], tmp_path, env=bare))


def test_images_and_data_on_one_filesystem_add_up(tmp_path, monkeypatch):
    monkeypatch.delenv("MOORAGE_CACHE", raising=False)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    usage = shutil.disk_usage(tmp_path)
    for free, ok in ((1.1, False), (1.3, True)):
        monkeypatch.setattr(shutil, "disk_usage", lambda _, free=free: usage._replace(free=int(free * 2**30)))
        checks = prerequisites.check_machine(tmp_path / "data")
        assert [check.ok for check in checks if check.name == "disk space"] == [ok]


def test_up_warns_and_still_serves(bare, tmp_path):
    argv = [sys.executable, "-m", "moorage.cli", "up", "--data", str(tmp_path / "data")]
    with running(Command("up", argv, tmp_path, bare, signal.SIGINT)) as up:
        up.wait_until(lambda: "kubeconfig: " in up.tail())
        assert up.log.read_text().startswith("warning: ")
        assert "`moorage doctor` about: bwrap" in up.tail()
        assert "apt-get" not in up.tail()
        assert up.stop() == 0


def test_a_kernel_without_pidfd_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr("moorage.process.linux.pidfd_open", Mock(side_effect=OSError(errno.ENOSYS, "missing")))
    missing = prerequisites.describe_missing(prerequisites.check_machine(tmp_path))
    assert "system calls: pods need memfd_create, pidfd_open" in missing


def test_a_python_that_cannot_supervise_is_reported(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "executable", "/bin/false")
    missing = prerequisites.describe_missing(prerequisites.check_machine(tmp_path))
    assert "Python: /bin/false cannot supervise pods" in missing
