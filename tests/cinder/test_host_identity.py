"""Only one pod works under the host name of a volume or backup service."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, deployed, example
from tests.e2e.cloud import Cloud
from tests.openstack.rendered_examples import AFFINITY, REQUIRED, TERM
from tests.real.kubernetes import kubernetes, scheduler

from moorage.core.exclusive_pods import exclusions
from moorage.core.meta import ResourceType
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.openstack.kinds import DEPLOYMENT, JOB, POD

pytestmark = pytest.mark.slow

NODE = ResourceType("", "v1", "Node", "nodes", namespaced=False)
VOLUME = "cinder-volume-nfs-a"
SERVICES = {VOLUME: (BACKEND, "nfs-a", "ServiceUp"), "cinder-backup": (CINDER, "cinder", "BackupReady")}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        rbd = example("cinder-backends/rbd.yaml")[0]["spec"]["rbd"]
        pool = {name: rbd[name] for name in ("pool", "user", "monitors", "networks", "keySecretRef")}
        await opened.store_key()
        await opened.edit(CINDER, "cinder", backup={"enabled": True, "ceph": pool})
        await opened.attach("nfs-a")
        await opened.attach("nfs-b", nfs={"path": "/other"})
        await opened.drive()
        yield opened


async def test_each_service_excludes_only_its_own_pods(harness):
    await harness.edit(CINDER, "cinder", volume={"deployment": {"affinity": AFFINITY}})
    await harness.drive()
    templates = {}
    for kind in (DEPLOYMENT, JOB):
        templates |= {name: (await harness.get(kind, name))["spec"]["template"] for name in await harness.names(kind)}

    for service in SERVICES:
        [selector] = exclusions(templates[service]["spec"])
        assert [name for name, pod in templates.items() if selector.matches(pod["metadata"]["labels"])] == [service]
    assert TERM in templates[VOLUME]["spec"]["affinity"]["podAntiAffinity"][REQUIRED]


async def test_status_names_the_previous_pod(harness):
    for service, condition in SERVICES.items():
        old = f"{service}-old"
        deployment = await harness.get(DEPLOYMENT, service)
        await harness.add_pod(old, deployment, {"phase": "Running"}, finalizers=["example.com/slow"])
        await harness.client.delete(POD, harness.key(old))
        harness.held.add(service)
        unready = {"status": {"readyReplicas": 0, "availableReplicas": 0}}
        await harness.client.patch(DEPLOYMENT, harness.key(service), unready, subresource="status")

        await harness.drive()
        status, _, message = await harness.condition(*condition)
        assert status == "False"
        assert old in message


async def add_node(client, name):
    labels = {"kubernetes.io/os": "linux", "kubernetes.io/hostname": name}
    capacity = {"cpu": "8", "memory": "16Gi", "pods": "10"}
    await client.create(NODE, {"metadata": {"name": name, "labels": labels}, "status": {"capacity": capacity}})
    await client.patch(NODE, Cloud(client, "").key(name), {"spec": {"taints": None}})


@pytest.mark.conformance
async def test_kube_scheduler_holds_the_replacement_of_an_evicted_pod(harness, tmp_path):
    """No kubelet runs, so the evicted pod stays, as on a lost node. Like a pod of 0.3.0, it has no affinity."""
    template = (await harness.get(DEPLOYMENT, VOLUME))["spec"]["template"]
    metadata = {**template["metadata"], "namespace": "default"}
    old_spec = {**template["spec"], "nodeName": "lost", "affinity": None}
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "old"}}

    with kubernetes(tmp_path / "cluster", controllers="", extra=("--allow-privileged",)) as server:
        async with Client(load_kubeconfig(server.kubeconfig)) as client:
            cluster = Cloud(client, "default")
            for name in ("lost", "spare"):
                await add_node(client, name)
            await client.create(POD, {"metadata": {**metadata, "name": "old"}, "spec": old_spec})
            await client.raw("POST", f"{POD.path('default', 'old')}/eviction", body=eviction)
            await client.create(POD, {"metadata": {**metadata, "name": "new"}, "spec": template["spec"]})

            with scheduler(server):
                new = await cluster.until(POD, "new", lambda pod: pod["status"].get("conditions"))
                assert "nodeName" not in new["spec"]

                await client.raw("DELETE", POD.path("default", "old"), body={"gracePeriodSeconds": 0})
                await cluster.until(POD, "new", lambda pod: pod["spec"].get("nodeName"))
