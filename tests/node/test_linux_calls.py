"""Pods run on a Python that lacks some Linux calls, and never start on a kernel that lacks them."""

import errno
import os
import signal
from unittest.mock import Mock

import pytest
from tests.node.support import FOREVER, container_status

from moorage.kube.resources import PODS
from moorage.node.pods.container import read_running
from moorage.process import linux

from .conftest import is_ready, pod

pytestmark = pytest.mark.timeout(60)


@pytest.fixture
def conda(monkeypatch):
    """Hide what conda's builds lack from this process."""
    posix_spawn = os.posix_spawn

    def spawn(*arguments, setsid=False, **options):
        if setsid:
            raise NotImplementedError("posix_spawn: setsid unavailable on this platform")
        return posix_spawn(*arguments, **options)

    monkeypatch.setattr(os, "posix_spawn", spawn)
    for module, name in ((os, "memfd_create"), (os, "pidfd_open"), (signal, "pidfd_send_signal")):
        monkeypatch.delattr(module, name, raising=False)


def test_fallback_descriptors_are_not_inherited(conda):
    for descriptor in (linux.memfd_create("test"), linux.pidfd_open(os.getpid())):
        assert not os.get_inheritable(descriptor)
        os.close(descriptor)


def test_fallback_reports_a_missing_process(conda):
    with pytest.raises(ProcessLookupError):
        linux.pidfd_open(2**22 + 1)  # above the highest possible PID


async def test_pod_starts_in_its_own_session_and_stops(conda, machine):
    await machine.client.create(PODS, pod("runs", *FOREVER, terminationGracePeriodSeconds=1))
    await machine.until(PODS, "runs", is_ready)

    [run] = machine.data.glob("node/pods/*/containers/main/0")
    supervisor = read_running(run).shim
    assert os.getsid(supervisor) == supervisor

    await machine.stop()
    assert (run / "exit.json").exists()


async def test_nothing_starts_on_a_kernel_without_pidfd(machine, monkeypatch):
    monkeypatch.setattr(os, "pidfd_open", Mock(side_effect=OSError(errno.ENOSYS, "missing")), raising=False)
    await machine.client.create(PODS, pod("waits", "/bin/true"))

    found = await machine.until(PODS, "waits", lambda item: "missing" in str(container_status(item)))
    assert container_status(found)["state"]["waiting"]["reason"] == "CreateContainerError"
    assert not list(machine.data.glob("node/pods/*/containers/main/*"))
