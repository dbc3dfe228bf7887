"""The logic of the programs that run in Cinder's pods. tests/e2e/cinder runs them against the real services."""

import argparse
import errno
import os
import socket

import pytest

from moorage.cinder.scripts.commands import broker_probe, check_storage, remove_service
from moorage.cinder.scripts.monitors import monitor_nfs
from moorage.cinder.scripts.monitors.faults import Fault, Full
from moorage.cinder.scripts.monitors.monitor import HUNG_AFTER, Check, Monitor
from moorage.openstack.trial.results import Outcome, Results

ROW = "cinder-volume    cinder@nfs-a    nova enabled"
NOT_FOUND = "Host not found. Failed to remove cinder-volume on cinder@nfs-a."


@pytest.mark.case("B51")
@pytest.mark.parametrize(
    ("removal", "listing", "code"),
    [
        ((0, "removed"), (0, "cinder-volume cinder@nfs-a-b nova"), 0),
        ((0, NOT_FOUND), (0, ""), 0),
        ((2, NOT_FOUND), (0, ""), 0),
        ((2, "Failed to read configuration file"), (0, ""), remove_service.CONFIGURATION_ERROR),
        ((1, "database error"), (0, ""), 1),
        ((0, "removed"), (0, ROW), remove_service.STILL_REGISTERED),
        ((0, "removed"), (1, ""), 1),
    ],
)
def test_a_removal_succeeds_only_if_the_row_is_verifiably_gone(tmp_path, monkeypatch, removal, listing, code):
    branches = "".join(
        f'{word}) echo "{text}"; exit {status};;\n' for word, (status, text) in (("remove", removal), ("list", listing))
    )
    (tmp_path / "cinder-manage").write_text(f'#!/bin/sh\ncase "$4" in\n{branches}esac\n')
    (tmp_path / "cinder-manage").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    assert remove_service.remove("cinder@nfs-a", "cinder.conf") == code


class Pod:
    """A monitor whose checks and clock the test controls."""

    def __init__(self, broken=None):
        self.now, self.reports, self.broken = 0, 5, broken
        self.checks = [
            Check(lambda name=name: self._run(name), Fault(f"{name} hangs", ""), lambda: self.now)
            for name in ("storage", "database", "broker")
        ]
        self.monitor = Monitor(*self.checks, down_after=60, restart_after=180, clock=lambda: self.now)
        self.after(0)

    def _run(self, name):
        if name == self.broken:
            raise Fault(name, "")
        if name == "storage" and self.broken == "full":
            raise Full("full", "", {"freeBytes": 0})
        return {"reports": self.reports}

    def after(self, seconds, heartbeat=False):
        self.now += seconds
        self.reports += heartbeat
        for check in self.checks:
            check.once()
        return self.monitor.status().get("reason"), self.monitor.passes("/live")


def test_only_a_new_heartbeat_makes_the_service_ready():
    pod = Pod()
    assert pod.after(10) == ("ServiceStarting", True)
    assert pod.monitor.passes("/storage")
    assert not pod.monitor.passes("/ready")
    assert pod.after(10, heartbeat=True) == (None, True)
    assert pod.monitor.passes("/ready")


def test_a_silent_service_is_reported_first_and_restarted_later():
    pod = Pod()
    pod.after(10, heartbeat=True)
    assert pod.after(61) == ("HeartbeatStale", True)
    assert pod.after(120) == ("HeartbeatStale", False)
    assert pod.after(10, heartbeat=True) == (None, True)


@pytest.mark.parametrize("dependency", ["storage", "database", "broker"])
def test_an_outage_never_restarts_the_service_and_restarts_the_countdown(dependency):
    pod = Pod()
    pod.broken = dependency
    assert pod.after(1000) == (dependency, True)
    assert pod.monitor.passes("/storage") == (dependency != "storage")
    pod.broken = None
    assert pod.after(30) == ("ServiceStarting", True)
    assert pod.after(160) == ("HeartbeatStale", False)


def test_full_storage_neither_holds_back_nor_restarts_the_service():
    pod = Pod("full")
    assert pod.after(1000) == ("full", True)
    assert (pod.monitor.passes("/storage"), pod.monitor.passes("/ready")) == (True, False)
    assert pod.monitor.status()["freeBytes"] == 0


def test_service_is_held_back_only_until_its_storage_first_works():
    pod, found = Pod("storage"), []
    for pod.broken in ("storage", None, "storage"):
        pod.after(10)
        found.append(pod.monitor.status()["heldBack"])
    assert found == [True, False, False]


@pytest.mark.parametrize(
    ("code", "reason"),
    [
        (errno.EROFS, "ExportNotWritable"),
        (errno.ENOSPC, "ExportFull"),
        (errno.EDQUOT, "ExportFull"),
        (errno.EIO, "NFSServerUnreachable"),
    ],
)
def test_failed_export_write_is_named_and_leaves_no_file(tmp_path, monkeypatch, code, reason):
    def fail(_descriptor):
        raise OSError(code, os.strerror(code))

    options = argparse.Namespace(share="server:/export", directory=str(tmp_path))
    monkeypatch.setattr(monitor_nfs, "_filesystem", lambda _directory: "nfs4")
    assert monitor_nfs.check_nfs(options)["filesystem"] == "nfs4"
    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(Fault) as raised:
        monitor_nfs.check_nfs(options)
    assert raised.value.reason == reason
    assert list(tmp_path.iterdir()) == []


def test_a_check_that_never_returns_is_a_fault():
    pod = Pod()
    pod.now += HUNG_AFTER + 1
    assert pod.monitor.status()["reason"] == "storage hangs"


def test_the_broker_probe_needs_an_established_connection():
    with socket.create_server(("127.0.0.1", 0)) as broker:
        port = broker.getsockname()[1]
        assert not broker_probe.is_connected({port})
        with socket.create_connection(("127.0.0.1", port)):
            assert broker_probe.is_connected({port})


@pytest.mark.parametrize(
    ("new", "running", "declared", "served"),
    [
        ("", "", Outcome.PASSED, Outcome.PASSED),
        ("CephPoolFull", "", Outcome.PASSED, Outcome.PASSED),
        ("CephAccessDenied", "", Outcome.FAILED, Outcome.PASSED),
        ("CephAuthenticationFailed", "CephOSDsUnreachable", Outcome.CREDENTIAL_REFUSED, Outcome.UNREACHABLE),
        ("CephMonitorsUnreachable", "CephAuthenticationFailed", Outcome.UNREACHABLE, Outcome.CREDENTIAL_REFUSED),
    ],
)
def test_storage_check_reports_both_results(monkeypatch, new, running, declared, served):
    def check(settings):
        if settings.pool == "CephPoolFull":
            raise Full(settings.pool, "full", {})
        if settings.pool:
            raise Fault(settings.pool, "broken")

    monkeypatch.setattr(check_storage, "check_pool", check)
    assert check_storage.main("spec.rbd", {"pool": new}, {"pool": running}) == Results(declared, served).exit_code
