"""A restored machine has its pods in the API, but none of their records or logs."""

import shutil

import pytest
from tests.node.support import has_condition

from moorage.core.meta import key_of
from moorage.kube.errors import BadRequest
from moorage.kube.resources import JOBS, PODS

from .conftest import phase, pod


async def restore_finished_job(machine, command, condition):
    """Return the Job's pod, with the node stopped."""
    template = {"spec": pod("once", command, restartPolicy="Never")["spec"]}
    metadata = {"name": "once", "namespace": "default"}
    await machine.client.create(JOBS, {"metadata": metadata, "spec": {"backoffLimit": 0, "template": template}})
    await machine.until(JOBS, "once", has_condition(condition))
    await machine.stop()

    for folder in ("node/pods", "logs"):
        shutil.rmtree(machine.data / folder)
    [finished] = await machine.pods()
    return finished


async def start_and_stop(machine, marker):
    await machine.start()
    await machine.client.create(PODS, pod(marker, "/bin/true", restartPolicy="Never"))
    await machine.until(PODS, marker, phase("Succeeded"))
    await machine.stop()


@pytest.mark.parametrize(("command", "condition"), [("/bin/true", "Complete"), ("/bin/false", "Failed")])
async def test_finished_pod_stays_finished(machine, command, condition):
    finished = await restore_finished_job(machine, command, condition)

    for marker in ("first", "second"):
        await start_and_stop(machine, marker)
        assert (await machine.client.get(PODS, key_of(finished)))["status"] == finished["status"]

    with pytest.raises(BadRequest, match="not kept"):
        await machine.client.raw("GET", f"{PODS.path(*key_of(finished))}/log")


async def test_pending_pod_of_a_finished_job_does_not_start(machine, monkeypatch):
    """Release 0.3.0 left such pods at the first stop after a restore."""
    started = []

    async def record_start(_worker, record):
        started.append(record.name)

    key = key_of(await restore_finished_job(machine, "/bin/true", "Complete"))
    pending = {"status": {"phase": "Pending", "containerStatuses": None}}
    await machine.client.patch(PODS, key, pending, subresource="status")
    monkeypatch.setattr("moorage.node.pods.worker.start_container", record_start)

    await machine.start()
    await machine.gone(PODS, key.name)
    assert not started
