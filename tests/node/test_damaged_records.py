"""A node that starts on damaged state files."""

import asyncio
import json
from contextlib import closing
from pathlib import Path

import pytest
from tests.node.support import FOREVER, container_id, left_running
from tests.waiting import until

from moorage.core.errors import StorageError
from moorage.core.meta import Key
from moorage.kube.resources import CONFIG_MAPS, PODS
from moorage.node.network.addresses import SERVICES, claim
from moorage.node.pods import container

from .conftest import Machine, is_ready, pod

LEFT = Key("default", "left")
RECORDS = ["../../../pod.json", "spec.json", "state.json"]


@pytest.mark.parametrize("name", RECORDS)
@pytest.mark.parametrize("damage", [b"", b'{"ip": 1}', None])
async def test_a_pod_with_a_damaged_record_restarts_and_can_be_deleted(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, name: str, damage: bytes | None
) -> None:
    run = await left_running(machine)
    before = await machine.client.get(PODS, LEFT)
    if damage is None:
        monkeypatch.setattr(container, "_SETUP_TIMEOUT", 0.0)
        (run / name).unlink()
    else:
        (run / name).write_bytes(damage)
    await machine.start()
    after = await machine.until(
        PODS, "left", lambda item: is_ready(item) and container_id(item) != container_id(before)
    )
    assert not container.is_supervised(run)
    assert after["status"]["podIP"] == before["status"]["podIP"]
    assert after["status"]["containerStatuses"][0]["lastState"]["terminated"]["exitCode"] == 137
    await machine.client.delete(PODS, LEFT)
    await machine.gone(PODS, "left")


@pytest.mark.parametrize("name", RECORDS)
async def test_an_orphan_with_an_empty_record_is_stopped_and_removed(machine: Machine, name: str) -> None:
    run = await left_running(machine)
    running = container.read_running(run)
    assert running is not None
    (run / name).write_bytes(b"")
    options = {"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0}
    await machine.client.raw("DELETE", PODS.path("default", "left"), body=options)
    await machine.start()
    await until(lambda: not run.parents[2].exists())
    await until(lambda: asyncio.to_thread(lambda: not container.alive(running.pid, running.ticks)))


@pytest.mark.parametrize("damage", [b"", b"\xff\0", b"[]"])
async def test_a_pod_recovers_when_every_file_of_the_node_is_damaged(machine: Machine, damage: bytes) -> None:
    config = {"metadata": {"namespace": "default", "name": "config"}, "data": {"key": "value\n"}}
    await machine.client.create(CONFIG_MAPS, config)
    reader = pod(
        "reader",
        *FOREVER[:2],
        FOREVER[2].replace("echo up", "cat /config/key"),
        volumes=[{"name": "config", "configMap": {"name": "config"}}],
        container={"volumeMounts": [{"name": "config", "mountPath": "/config"}]},
    )
    await machine.client.create(PODS, reader)
    await machine.until(PODS, "reader", is_ready)
    await machine.stop()
    for path in filter(Path.is_file, (machine.data / "node").rglob("*")):
        path.write_bytes(damage)
    await machine.start()
    await until(lambda: asyncio.to_thread(lambda: machine.log("reader", attempt=1) == ["value"]))


async def test_a_stopped_pod_does_not_keep_the_user_of_another_data_directory(machine: Machine) -> None:
    await machine.client.create(PODS, pod("moved", *FOREVER))
    before = await machine.until(PODS, "moved", is_ready)
    await machine.stop()
    [path] = machine.data.glob("node/pods/*/pod.json")
    record = json.loads(path.read_text())
    path.write_text(json.dumps({**record, "user": 1_902_000_001}))
    await machine.start()
    await machine.until(PODS, "moved", lambda item: is_ready(item) and container_id(item) != container_id(before))
    assert json.loads(path.read_text()) == record


def test_a_damaged_service_block_is_named_with_its_remedy(tmp_path: Path) -> None:
    record = tmp_path / "services"
    record.touch()
    with pytest.raises(StorageError, match=f"{record}.*or delete it"):
        claim(SERVICES, record, keep=True)
    record.unlink()
    with closing(claim(SERVICES, record, keep=True)) as pool:
        assert record.read_text() == f"{pool.block}\n"
