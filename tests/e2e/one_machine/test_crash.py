"""`moorage up` is killed at several stages and restarted on the same data, and converges without orphans."""

import asyncio
import subprocess

import pytest
from tests.e2e import example
from tests.e2e.cloud import BACKEND, Cloud, cloud, holds
from tests.e2e.one_machine.machine import Machine, alive

from moorage.core.meta import JsonObject
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.mark.case("P5")
@pytest.mark.acceptance
async def test_crashes_during_attach_idle_and_detach_converge(moorage_up: Machine) -> None:
    await _kill_during_startup(moorage_up)
    await _kill_before_projection(moorage_up)
    await _kill_when_ready(moorage_up)
    await _kill_while_detaching(moorage_up)
    await _assert_no_orphans(moorage_up)


async def _kill_during_startup(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig) as api:
        documents = example.manifests(moorage_up.directory)
        example.of_kind(documents, "Keystone")["spec"] |= example.QUICK
        await api.apply(documents)
        await _some_pod(api)
    moorage_up.kill()
    moorage_up.start()


async def _some_pod(api: Cloud) -> None:
    """Wait until an API pod has an address, which is just before its processes start."""
    async with asyncio.timeout(300):
        while True:
            pods = await api.client.list(resources.PODS, api.namespace, labels="app.kubernetes.io/component=api")
            if any((item.get("status") or {}).get("podIP") for item in pods.items):
                return
            async for _ in api.client.watch(resources.PODS, api.namespace, since=pods.resource_version):
                break


async def _kill_before_projection(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig) as api:
        await api.until(BACKEND, example.BACKEND, holds("DomainReady"))
    moorage_up.kill()
    moorage_up.start()


async def _kill_when_ready(moorage_up: Machine) -> None:
    """The pods keep running and are adopted without a restart."""
    async with cloud(moorage_up.kubeconfig) as api:
        await api.ready(example.BACKEND)
        assert (await api.login("fry", "fry")).status == 201
        before, revision = await _pods(api), await api.revision()
        processes = sorted(pid for pid, words in moorage_up.pods().items() if any(uid in words for uid in before))
        assert processes
    moorage_up.kill()
    assert [pid for pid in processes if alive(pid)] == processes
    moorage_up.start()
    async with cloud(moorage_up.kubeconfig) as api:
        assert (await api.administrator()).status == 201, (
            "the Service must listen once `moorage up` reports that it is ready"
        )
        await api.request_probe(example.BACKEND, "taken over")
        await api.ready(example.BACKEND)
        assert (await api.login("fry", "fry")).status == 201
        assert await _pods(api) == before
        assert await api.revision() == revision
        assert [pid for pid in processes if alive(pid)] == processes


async def _pods(api: Cloud) -> dict[str, JsonObject]:
    """The restart count and state of each API pod's containers, by pod UID."""
    pods = await api.client.list(resources.PODS, api.namespace, labels="app.kubernetes.io/component=api")
    return {
        item["metadata"]["uid"]: {
            container["name"]: (container["restartCount"], container["state"])
            for container in item["status"]["containerStatuses"]
        }
        for item in pods.items
        if not item["metadata"].get("deletionTimestamp")
    }


async def _kill_while_detaching(moorage_up: Machine) -> None:
    async with cloud(moorage_up.kubeconfig) as api:
        await api.client.delete(BACKEND, api.key(example.BACKEND))
        await api.until(BACKEND, example.BACKEND, holds("Ready", "False", "Deleting"))
    moorage_up.kill()
    moorage_up.start()
    async with cloud(moorage_up.kubeconfig) as api:
        await api.gone(BACKEND, example.BACKEND)


async def _assert_no_orphans(moorage_up: Machine) -> None:
    """The domain and its Secrets are deleted, and every sandbox belongs to an existing pod."""
    async with cloud(moorage_up.kubeconfig) as api:
        assert await api.domain(example.BACKEND) is None
        assert "domains" not in await api.mounted()
        assert await api.projected() == []
        assert (await api.administrator()).status == 201
        pod_uids = {item["metadata"]["uid"] for item in (await api.client.list(resources.PODS)).items}
        orphans = [words for words in moorage_up.pods().values() if not any(uid in words for uid in pod_uids)]
        assert not orphans


@pytest.mark.acceptance
def test_second_machine_on_the_same_data_exits_3(moorage_up: Machine) -> None:
    done = subprocess.run(moorage_up.command, capture_output=True, text=True, timeout=60)
    assert done.returncode == 3
    assert "another `moorage up` runs on this data" in done.stderr
    assert str(moorage_up.kubeconfig) in done.stderr
    assert "Traceback" not in done.stderr
    assert done.stdout == ""
