"""A pod whose sync fails reports the error, and is ready only while its processes run."""

import itertools
import shutil
from unittest.mock import Mock

import pytest
from structlog.testing import capture_logs
from tests.node.support import FOREVER, container_id, container_status, left_running
from tests.waiting import until

from moorage.core.meta import Key
from moorage.kube.resources import EVENTS, PODS

from .conftest import is_ready, pod

pytestmark = pytest.mark.timeout(60)

RECOVER = "moorage.node.pods.worker.write_json"
PREPARE = "moorage.node.pods.worker.Worker._prepare"
START = "moorage.node.pods.launch._spec_memfd"


@pytest.fixture(autouse=True)
def _unrendered_logs():
    """Rendering a traceback for the console takes seconds."""
    with capture_logs():
        yield


async def await_failure_event(machine):
    async def reported():
        events = (await machine.client.list(EVENTS, "default")).items
        return any(event["reason"] == "FailedSync" and "broken" in event["note"] for event in events)

    await until(reported)


@pytest.mark.parametrize(
    ("step", "error", "restored"),
    [(RECOVER, OSError, True), (START, AttributeError, True), (PREPARE, OSError, False)],
)
async def test_pod_without_a_process_is_not_ready(machine, monkeypatch, step, error, restored):
    await machine.client.create(PODS, pod("stale", *FOREVER, terminationGracePeriodSeconds=1))
    ready = await machine.until(PODS, "stale", is_ready)
    await machine.stop()

    await machine.client.patch(PODS, Key("default", "stale"), {"status": ready["status"]}, subresource="status")
    if restored:
        shutil.rmtree(machine.data / "node/pods")
    monkeypatch.setattr(step, Mock(side_effect=error("broken")))
    await machine.start()

    found = await machine.until(PODS, "stale", lambda item: not is_ready(item))
    waiting = container_status(found)["state"]["waiting"]
    assert waiting["reason"] == "RunContainerError"
    assert "broken" in waiting["message"]
    assert found["status"]["phase"] == ("Pending" if restored else "Running")  # as in Kubernetes, between restarts
    await await_failure_event(machine)

    monkeypatch.undo()
    machine.node.sync_all()
    await machine.until(PODS, "stale", is_ready)


@pytest.mark.parametrize("step", [RECOVER, PREPARE])
async def test_pod_with_a_live_process_keeps_serving(machine, monkeypatch, step):
    await left_running(machine)
    [before] = await machine.pods()

    monkeypatch.setattr(step, Mock(side_effect=OSError("broken")))
    await machine.start()
    await await_failure_event(machine)

    [after] = await machine.pods()
    assert is_ready(after)
    assert container_id(after) == container_id(before)
    monkeypatch.undo()


async def test_changing_errors_do_not_cause_a_busy_loop(machine, monkeypatch):
    prepare = Mock(side_effect=(OSError(f"broken {number}") for number in itertools.count()))
    monkeypatch.setattr(PREPARE, prepare)
    await machine.client.create(PODS, pod("loops", *FOREVER))
    await until(lambda: prepare.call_count >= 2)

    for _ in range(20):  # each request lets the worker run
        await machine.pods()
    assert prepare.call_count < 6
