"""Both Cinder controllers with a management cluster and a target cluster."""

import base64
from datetime import timedelta

import pytest
import yaml
from aiohttp import web
from tests.argocd import is_prunable
from tests.examples import EXAMPLES
from tests.keystone.backend.harness import conditions
from tests.keystone.service.harness import established
from tests.real.prepared_apiserver import prepared_apiserver
from tests.real.target import (
    NAMESPACE,
    TwoClusters,
    children,
    ensure_namespace,
    node,
    operating,
    register,
    secret,
    target_cluster,
)
from tests.runtime.conftest import find
from tests.waiting import until

from moorage.cinder.backend import controller as backend_controller
from moorage.cinder.backend.state import FORCE_RELEASE
from moorage.cinder.service import controller as service_controller
from moorage.cinder.types.backend import KIND as BACKEND
from moorage.cinder.types.service import KIND
from moorage.cinder.workload import names
from moorage.cinder.workload.pods import MONITOR_PORT
from moorage.core.meta import Key, key_of
from moorage.http.server import Listener
from moorage.kube.resources import CORE_EVENTS, CRDS
from moorage.openstack.kinds import DEPLOYMENT, OWNED, POD, SECRET
from moorage.runtime.clusters.placement import CLUSTERS_NAMESPACE
from moorage.runtime.tasks import background

pytestmark = pytest.mark.slow

KEY, RBD = Key(NAMESPACE, "cinder"), Key(NAMESPACE, "rbd-a")
VOLUME = Key(NAMESPACE, names.volume_deployment(KEY.name, RBD.name))
UNAVAILABLE = "False/TargetClusterUnavailable"


def example(path):
    return list(yaml.safe_load_all((EXAMPLES / path).read_text()))


def key_secret(seed=b"a"):
    cephx = b"\x01\x00" + bytes(8) + b"\x10\x00" + seed * 16
    return secret("ceph-client-cinder", userKey=base64.b64encode(cephx).decode())


async def install(client):
    for kind in (KIND, BACKEND):
        await client.create(CRDS, kind.crd())
        await established(client, kind)
    await ensure_namespace(client, NAMESPACE)


async def workload(request):
    """The API's health check, and the monitor of the volume pod."""
    report = {"host": names.host(KEY.name, RBD.name), "reason": "CephPoolNotFound", "message": "no pool volumes"}
    return web.json_response(report if request.path == "/status" else {})


@pytest.fixture
async def site(tmp_path):
    listener = Listener(workload)
    port = await listener.open("127.0.0.1", 0)
    async with prepared_apiserver(tmp_path, install) as home, target_cluster(tmp_path) as target:
        target.upstreams = {"services/cinder:8776": port, f"pods/volume:{MONITOR_PORT}": port}
        for obj in example("cinder/10-secrets.yaml")[1:]:
            await target.client.create(SECRET, obj)
        (cinder,) = example("cinder/40-cinder.yaml")
        cinder["spec"]["targetClusterRef"] = {"name": "edge"}
        await home.create(KIND.resource, cinder)
        await home.create(BACKEND.resource, example("cinder-backends/rbd.yaml")[0])
        controllers = service_controller.build_controller(), backend_controller.build_controller()
        async with background(node(target.client), "node"), operating(home, *controllers) as operator:
            yield TwoClusters(home, target, operator)
    await listener.close(1.0)


async def attach(site):
    await site.target.client.create(SECRET, key_secret())
    await register(site.home, kubeconfig=site.target.kubeconfig)
    await site.reaches(BACKEND, RBD, "ServiceUp", "True/ServiceUp")
    await site.reaches(KIND, KEY, "Ready", "True/AllReady")


async def emitted(site, reason):
    async def check():
        return any(event["reason"] == reason for event in (await site.home.list(CORE_EVENTS, NAMESPACE)).items)

    await until(check)


async def test_the_key_is_read_on_the_target_and_nothing_is_created_before(site):
    await site.home.create(SECRET, key_secret())
    await site.reaches(KIND, KEY, "SecretsReady", UNAVAILABLE, "not registered")
    await site.reaches(BACKEND, RBD, "CredentialsReady", UNAVAILABLE, "not registered")
    assert site.target.writes == 0
    await register(site.home, kubeconfig=site.target.kubeconfig)
    await site.reaches(BACKEND, RBD, "CredentialsReady", "False/WaitingForCredentials")
    assert await find(site.target.client, DEPLOYMENT, VOLUME.name, NAMESPACE) is None
    await site.target.client.create(SECRET, key_secret())
    await site.reaches(BACKEND, RBD, "Ready", "True/AllReady")
    assert [key_of(obj).name for obj in (await site.home.list(SECRET, NAMESPACE)).items] == ["ceph-client-cinder"]
    assert not (await site.home.list(DEPLOYMENT, NAMESPACE)).items


async def test_argo_cd_cannot_prune_children_on_the_target(site):
    await attach(site)
    for kind in OWNED:
        assert not any(map(is_prunable, (await site.target.client.list(kind, NAMESPACE)).items)), kind.kind


async def test_rotate_diagnose_detach_and_delete(site):
    await attach(site)
    before = await site.target.client.get(DEPLOYMENT, VOLUME)
    pod = {
        "metadata": {
            "name": "volume",
            "namespace": NAMESPACE,
            "labels": before["spec"]["template"]["metadata"]["labels"],
        }
    }
    await site.target.client.create(POD, {**pod, "spec": {"containers": [{"name": "volume", "image": "cinder"}]}})
    running = {"status": {"phase": "Running", "podIP": "127.0.0.1"}}
    await site.target.client.patch(POD, key_of(pod), running, subresource="status")
    await site.target.client.apply(SECRET, key_secret(b"b"))
    await site.reaches(BACKEND, RBD, "ServiceUp", "False/CephPoolNotFound")
    after = await site.target.client.get(DEPLOYMENT, VOLUME)
    assert after["metadata"]["generation"] == before["metadata"]["generation"] + 1

    await site.target.client.delete(POD, key_of(pod))
    await site.home.delete(BACKEND.resource, RBD)
    await site.gone(BACKEND, RBD)
    await emitted(site, "ServiceRemoved")
    left = await children(site.target.client)
    assert left
    assert not [obj for obj in left if names.backend_label(obj)]
    await site.home.delete(KIND.resource, KEY)
    await site.gone(KIND, KEY)
    assert not await children(site.target.client)


async def test_deleting_the_cinder_deletes_the_children_of_its_backends(site):
    await attach(site)
    await site.home.delete(KIND.resource, KEY)
    await site.gone(KIND, KEY)
    await site.reaches(BACKEND, RBD, "CredentialsReady", "False/WaitingForParent")
    assert not await children(site.target.client)


@pytest.mark.parametrize("forced", [False, True])
async def test_a_deregistered_target_demotes_nothing_and_holds_a_detach(site, forced):
    await attach(site)
    writes = site.target.writes
    await site.home.delete(SECRET, Key(CLUSTERS_NAMESPACE, "edge"))
    stored = conditions(await site.reaches(BACKEND, RBD, "CredentialsReady", UNAVAILABLE))
    assert (stored["ConfigProjected"], stored["Ready"]) == ("True/ConfigProjected", "False/NotAllReady")
    site.later = timedelta(minutes=4)
    await site.home.delete(BACKEND.resource, RBD)
    await site.reaches(BACKEND, RBD, "CredentialsReady", UNAVAILABLE, "deletion waits")
    if forced:
        await site.home.patch(BACKEND.resource, RBD, {"metadata": {"annotations": {FORCE_RELEASE: "true"}}})
    else:
        site.later = timedelta(minutes=6)
        site.operator.ctx.enqueue(BACKEND.resource, RBD)
    await site.gone(BACKEND, RBD)
    await emitted(site, "ServiceRemoveSkipped")
    assert site.target.writes == writes

    await register(site.home, kubeconfig=site.target.kubeconfig)

    async def orphans_are_gone():
        return not [obj for obj in await children(site.target.client) if names.backend_label(obj)]

    await until(orphans_are_gone)
