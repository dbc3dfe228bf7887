"""Attaching, editing and rotating backends."""

import base64
import json

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from tests.cinder.harness import BACKEND, CINDER, KEY, cephx_key, deployed, with_storage
from tests.crashpoints import Fence
from tests.keystone.service.harness import established

from moorage.cinder.workload import health
from moorage.cinder.workload.baseline import ANNOTATION, baseline_of
from moorage.core.meta import ResourceType
from moorage.core.secret_data import secret_data
from moorage.kube.resources import CRDS
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, NETWORK_POLICY, SECRET
from moorage.schema.kind import Kind
from moorage.schema.model import Resource

BACKUP = {"pool": "backups", "user": "backup", "monitors": ["mon"], "networks": ["10.9.0.0/16"]}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        yield opened


async def mounted(harness, name):
    return (await harness.get(BACKEND, name))["status"]["volumeService"]["projectionSecret"]


@pytest.mark.slow
async def test_a_cinder_without_backends_is_ready(harness):
    assert (await harness.condition(CINDER, "cinder", "Ready"))[:2] == ("True", "AllReady")
    assert (await harness.condition(CINDER, "cinder", "BackendsReady"))[:2] == ("True", "NoBackends")


async def test_an_attached_backend_is_ready_and_then_causes_no_writes(harness):
    await harness.attach("nfs-a")
    await harness.drive()
    found = {item["type"]: item["reason"] for item in (await harness.get(BACKEND, "nfs-a"))["status"]["conditions"]}
    assert found == {
        "CredentialsReady": "CredentialsNotRequired",
        "ConfigProjected": "ConfigProjected",
        "ServiceUp": "ServiceUp",
        "Ready": "AllReady",
    }
    cinder, secret = await harness.get(CINDER, "cinder"), await harness.get(SECRET, await mounted(harness, "nfs-a"))
    assert secret["immutable"]
    assert secret["metadata"]["ownerReferences"][0]["uid"] == cinder["metadata"]["uid"]
    assert [(item["host"], item["ready"]) for item in cinder["status"]["volumeServices"]] == [("cinder@nfs-a", True)]
    assert (await harness.condition(CINDER, "cinder", "BackendsReady"))[1] == "AllBackendsProjected"
    fence = Fence()
    await harness.drive(fence)
    assert fence.writes == 0


async def attach_rbd(harness):
    """Return the Deployment and the command of the new volume service."""
    await harness.store_key()
    await harness.attach("rbd-a", "rbd")
    await harness.drive()

    deployment = await harness.get(DEPLOYMENT, "cinder-volume-rbd-a")
    return deployment, deployment["spec"]["template"]["spec"]["containers"][0]["command"]


async def test_an_rbd_service_gets_the_size_guards_from_outside_its_image(harness):
    deployment, command = await attach_rbd(harness)

    scripts = await harness.get(CONFIG_MAP, baseline_of(deployment).scripts)
    assert command[:3] == ["python3", "/opt/moorage/run_volume.py", "--config-file"]
    assert "run_volume.py" in scripts["data"]
    assert b"patches/size_guards.py" in base64.b64decode(scripts["binaryData"]["scripts.zip"])


async def test_an_nfs_service_gets_the_size_guards_too(tmp_path):
    async with deployed(tmp_path, with_storage) as harness:
        deployment = await harness.get(DEPLOYMENT, "cinder-volume-nfs-a")

    assert "/opt/moorage/run_volume.py" in deployment["spec"]["template"]["spec"]["containers"][0]["command"]


async def test_an_rbd_service_starts_on_the_scripts_of_an_earlier_operator(harness):
    await harness.edit(CINDER, "cinder", image={"tag": "30.0.0"})  # refused, so the scheduler keeps its baseline
    baseline = baseline_of(await harness.get(DEPLOYMENT, "cinder-scheduler")).to_wire()
    del baseline["sizeGuards"]
    patch = {"metadata": {"annotations": {ANNOTATION: json.dumps(baseline)}}}
    await harness.client.patch(DEPLOYMENT, harness.key("cinder-scheduler"), patch)

    _, command = await attach_rbd(harness)
    assert command[0] == "cinder-volume"


@pytest.mark.slow
async def test_editing_one_backend_writes_one_deployment(harness):
    for name in ("nfs-a", "nfs-a-b", "nfs-c"):
        await harness.attach(name, nfs={"path": f"/{name}"})
    await harness.drive()
    harness.writes.clear()
    await harness.edit(BACKEND, "nfs-a", extraOptions={"reserved_percentage": "5"})
    await harness.drive()
    assert [write for write in harness.writes if write[1] == "Deployment"] == [
        ("update", "Deployment", "cinder-volume-nfs-a")
    ]


async def test_a_backend_waits_for_its_cinder(harness):
    await harness.attach("early", cinderRef={"name": "later"})
    await harness.drive()
    assert (await harness.condition(BACKEND, "early", "CredentialsReady"))[:2] == ("False", "WaitingForParent")
    assert (await harness.condition(BACKEND, "early", "ConfigProjected"))[:2] == ("False", "WaitingForProjection")
    assert await harness.names(SECRET, "later") == []


@pytest.mark.case("B47")
@pytest.mark.parametrize(
    ("data_key", "value", "message"),
    [
        (None, None, "RBD key ExternalSecret openstack/ceph-client-cinder not found yet"),
        ("key", KEY, "RBD key Secret exists but is missing expected keys"),
        ("userKey", " \n", 'Secret "ceph-client-cinder" carries an empty userKey'),
        (
            "userKey",
            "hunter2",
            'Secret "ceph-client-cinder" carries a userKey that is not a cephx key (base64 expected)',
        ),
    ],
)
async def test_an_unusable_key_gates_only_its_own_backend(harness, data_key, value, message):
    if data_key:
        await harness.store_key(value, data_key=data_key)
    await harness.attach("rbd-a", "rbd")
    await harness.attach("nfs-a")
    await harness.drive()
    assert await harness.condition(BACKEND, "rbd-a", "CredentialsReady") == ("False", "WaitingForCredentials", message)
    assert (await harness.condition(BACKEND, "rbd-a", "Ready"))[:2] == ("False", "NotAllReady")
    assert await harness.condition(CINDER, "cinder", "BackendsReady") == (
        "False",
        "WaitingForBackends",
        f"rbd-a ({message})",
    )
    assert await harness.names(DEPLOYMENT, "cinder-volume") == ["cinder-volume-nfs-a"]


async def test_a_backend_waits_for_an_external_secret(harness):
    kind = Kind("external-secrets.io", "v1", "ExternalSecret", "externalsecrets", Resource, "A stand-in.")
    await harness.client.create(CRDS, kind.crd())
    await established(harness.client, kind)
    await harness.client.create(
        ResourceType(*kind.resource), {"metadata": {"name": "ceph-client-cinder", "namespace": "openstack"}}
    )
    await harness.attach("rbd-a", "rbd")
    await harness.drive()
    message = (await harness.condition(BACKEND, "rbd-a", "CredentialsReady"))[2]
    assert message == "waiting for the RBD key Secret to carry the userKey data key"


@pytest.mark.slow
async def test_rotations_keep_the_current_secret_and_three_others(harness):
    await harness.attach("rbd-a", "rbd")
    history = []
    for number in range(6):
        await harness.store_key(cephx_key(number))
        await harness.drive()
        history.append(await mounted(harness, "rbd-a"))
    assert await harness.names(SECRET, "cinder-backend-rbd-a-") == sorted(history[-4:])
    assert (await harness.get(DEPLOYMENT, "cinder-volume-rbd-a"))["metadata"]["generation"] == 6
    assert harness.writes.index(("create", "Secret", history[-1])) < len(harness.writes) - harness.writes[::-1].index(
        ("update", "Deployment", "cinder-volume-rbd-a")
    )


@pytest.mark.slow
async def test_losing_the_key_stops_the_service_until_it_is_back(harness):
    await harness.store_key()
    await harness.attach("rbd-a", "rbd")
    await harness.drive()
    await harness.client.delete(SECRET, harness.key("ceph-client-cinder"))
    await harness.drive()
    assert await harness.names(DEPLOYMENT, "cinder-volume") == await harness.names(SECRET, "cinder-backend") == []
    assert "CinderBackendSkipped" in harness.reasons()
    await harness.store_key()
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
    assert await harness.names(DEPLOYMENT, "cinder-volume") == ["cinder-volume-rbd-a"]


async def test_a_backend_that_bypassed_admission_is_skipped_while_others_run(harness):
    await harness.attach("bad", extraOptions={"reserved_percentage": "1\n[DEFAULT]"})
    await harness.attach("good")
    await harness.drive()
    assert (await harness.get(BACKEND, "bad"))["status"]["volumeService"]["phase"] == "Skipped"
    assert "CinderBackendSkipped" in harness.reasons()
    assert await harness.names(DEPLOYMENT, "cinder-volume") == ["cinder-volume-good"]


async def test_a_foreign_deployment_is_neither_taken_over_nor_deleted(harness):
    scheduler = await harness.get(DEPLOYMENT, "cinder-scheduler")
    metadata = {"name": "cinder-volume-nfs-a", "namespace": "openstack"}
    foreign = await harness.client.create(DEPLOYMENT, {"metadata": metadata, "spec": scheduler["spec"]})
    await harness.attach("nfs-a")
    await harness.drive()
    assert (await harness.get(BACKEND, "nfs-a"))["status"]["volumeService"]["reason"] == "ForeignObject"
    await harness.client.delete(BACKEND, harness.key("nfs-a"))
    await harness.drive()
    assert await harness.names(BACKEND) == []
    assert (await harness.get(DEPLOYMENT, "cinder-volume-nfs-a"))["spec"] == foreign["spec"]


async def test_a_recreated_secret_with_other_data_is_replaced(harness):
    await harness.attach("nfs-a")
    await harness.drive()
    secret = await harness.get(SECRET, await mounted(harness, "nfs-a"))
    await harness.client.delete(SECRET, harness.key(secret["metadata"]["name"]))
    metadata = {key: secret["metadata"][key] for key in ("name", "namespace", "labels", "ownerReferences")}
    await harness.client.create(
        SECRET, {"metadata": metadata, "data": {"shares": base64.b64encode(b"other:/").decode()}}
    )
    await harness.drive()
    assert (await harness.get(SECRET, metadata["name"]))["data"] == secret["data"]


async def test_shared_storage_and_misspelt_options_are_warned_about(harness):
    await harness.attach("nfs-a", extraOptions={"reserved_percentgae": "5"})
    await harness.attach("nfs-b", nfs={"path": "/volumes/"})
    await harness.drive()
    assert {"SharedBackendStorage", "UnknownBackendOption"} <= set(harness.reasons())


@pytest.mark.slow
async def test_the_backup_pod_gets_each_keyring_and_rolls_only_with_a_key(harness):
    await harness.store_key(cephx_key(1), "ceph-backup")
    await harness.store_key(cephx_key(2))
    await harness.store_key(cephx_key(3), "other-cluster")
    await harness.edit(
        CINDER, "cinder", backup={"enabled": True, "ceph": {**BACKUP, "keySecretRef": {"name": "ceph-backup"}}}
    )
    await harness.attach("rbd-a", "rbd")
    await harness.attach("rbd-b", "rbd", rbd={"pool": "b", "keySecretRef": {"name": "other-cluster"}})
    await harness.drive()

    async def keyrings():
        volumes = (await harness.get(DEPLOYMENT, "cinder-backup"))["spec"]["template"]["spec"]["volumes"]
        source = next(item["secret"] for item in volumes if item["name"] == "ceph")
        data = secret_data(await harness.get(SECRET, source["secretName"]))
        return {
            item["path"]: data[item["key"]].split()[-1].decode()
            for item in source["items"]
            if "keyring" in item["path"]
        }

    assert await keyrings() == {"ceph.client.backup.keyring": cephx_key(1), "ceph.client.cinder.keyring": cephx_key(2)}
    assert "CephFileConflict" in harness.reasons()
    harness.writes.clear()
    await harness.edit(BACKEND, "rbd-a", extraOptions={"rbd_store_chunk_size": "8"})
    await harness.drive()
    assert ("update", "Deployment", "cinder-backup") not in harness.writes
    await harness.store_key(cephx_key(4))
    await harness.drive()
    assert (await keyrings())["ceph.client.cinder.keyring"] == cephx_key(4)
    assert len(await harness.names(SECRET, "cinder-backup")) == 1
    await harness.edit(CINDER, "cinder", backup={"enabled": False})
    await harness.drive()
    assert await harness.names(DEPLOYMENT, "cinder-backup") == await harness.names(SECRET, "cinder-backup") == []


async def test_the_ceph_egress_rule_covers_every_rbd_backend_ready_or_not(harness):
    await harness.edit(CINDER, "cinder", networkPolicy={"ingress": [{"namespaceSelector": {}}]})
    await harness.attach(
        "rbd-a", "rbd", rbd={"networks": ["10.2.0.0/16", "10.1.0.0/16"], "monitors": ["a:3301", "b:6801"]}
    )
    await harness.attach("rbd-b", "rbd", rbd={"networks": ["10.1.0.0/16", "10.3.0.1/16"], "monitors": ["c:99999"]})
    await harness.attach("nfs-a", nfs={"mountOptions": "vers=3,soft"})
    await harness.drive()
    _, ports, ceph = (await harness.get(NETWORK_POLICY, "cinder"))["spec"]["egress"]
    assert [peer["ipBlock"]["cidr"] for peer in ceph["to"]] == ["10.1.0.0/16", "10.2.0.0/16"]
    assert [(item["port"], item.get("endPort")) for item in ceph["ports"]] == [
        (3300, None),
        (3301, None),
        (6789, None),
        (6800, 7568),
    ]
    assert {111, 2049, 3306, 5000, 5672, 20048} <= {item["port"] for item in ports["ports"]}


@pytest.mark.parametrize(
    ("diagnosis", "reason", "age"),
    [
        ({"heartbeatAge": 29.9}, "ServiceUp", 0),
        ({"heartbeatAge": 130, "reason": "CephPoolNotFound", "message": "no pool"}, "CephPoolNotFound", 120),
        ({"heartbeatAge": 1, "reason": "CephPoolNotFound", "host": "cinder@another"}, "ServiceUp", None),
    ],
)
async def test_the_monitors_diagnosis_reaches_both_statuses(harness, monkeypatch, diagnosis, reason, age):
    async def status(_request):
        return web.json_response({"host": "cinder@nfs-a", "totalBytes": 10 * 2**30, **diagnosis})

    app = web.Application()
    app.router.add_get("/status", status)
    await harness.attach("nfs-a")
    await harness.drive()
    async with TestServer(app) as monitor:
        monkeypatch.setattr(health, "MONITOR_PORT", monitor.port)
        await harness.add_pod(
            "volume", await harness.get(DEPLOYMENT, "cinder-volume-nfs-a"), {"phase": "Running", "podIP": "127.0.0.1"}
        )
        await harness.drive()
    assert (await harness.condition(BACKEND, "nfs-a", "ServiceUp"))[1] == reason
    assert (await harness.condition(BACKEND, "nfs-a", "Ready"))[0] == "True"
    conditions = (await harness.get(BACKEND, "nfs-a"))["status"]["conditions"]
    reconciling = [(item["status"], item["reason"]) for item in conditions if item["type"] == "Reconciling"]
    assert reconciling == ([] if reason == "ServiceUp" else [("True", "ServiceNotUp")])
    [service] = (await harness.get(CINDER, "cinder"))["status"]["volumeServices"]
    assert (service.get("heartbeatAgeSeconds"), service.get("totalGiB")) == (age, None if age is None else 10)
    wanted = "VolumeServicesReady" if reason == "ServiceUp" else "VolumeServiceDown"
    assert (await harness.condition(CINDER, "cinder", "VolumeServicesReady"))[1] == wanted
