"""An edit or deletion that would strand data is held. tests/e2e/cinder/test_stranding.py runs the Jobs."""

import asyncio
import json

import pytest
from tests.cinder.harness import BACKEND, BACKUP_BACKEND, CINDER, deployed, with_storage

from moorage.app.resources.delete import Deletion
from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.errors import RefusedError
from moorage.core.meta import Key, is_terminating
from moorage.kube.resources import NAMESPACES
from moorage.openstack.kinds import DEPLOYMENT, JOB, NETWORK_POLICY, SECRET
from moorage.openstack.trial.results import Outcome, Results

pytestmark = pytest.mark.slow
VOLUME, BACKUP = "cinder-volume-rbd-a", "cinder-backup"
NFS_TARGET = {"cinderRef": {"name": "cinder"}, "type": "NFS", "nfs": {"server": "vault.test", "path": "/backups"}}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        yield opened


async def find_data(harness, job):
    """Let the test of a change find data that it would strand."""
    harness.held.add(job)
    await harness.drive()

    ended = {"exitCode": Results(Outcome.STRANDS_DATA, Outcome.PASSED).exit_code, "message": "would stay behind"}
    container = {"name": "key-check", "state": {"terminated": ended}}
    await harness.add_pod("check", await harness.get(JOB, job), {"phase": "Failed", "containerStatuses": [container]})

    harness.failing.add(job)
    harness.held.clear()
    await harness.drive()


async def held(harness, kind, name):
    return held_change_of(await harness.get(kind, name))


async def force(harness, kind, name):
    annotations = {FORCE_ROLLOUT: (await held(harness, kind, name)).revision}
    await harness.client.patch(kind, harness.key(name), {"metadata": {"annotations": annotations}})
    await harness.drive()


async def checked_owner(harness, job):
    [container] = (await harness.get(JOB, job))["spec"]["template"]["spec"]["containers"]
    return json.loads(container["command"][-1]).get("owner"), [item["name"] for item in container.get("env") or ()]


@pytest.mark.parametrize(
    ("name", "block", "field", "value"),
    [
        ("rbd-a", "rbd", "pool", "other"),
        ("rbd-a", "rbd", "monitors", ["other.test"]),
        ("nfs-a", "nfs", "server", "other.test"),
        ("nfs-a", "nfs", "path", "/other"),
    ],
)
async def test_edit_that_strands_volumes_is_held_until_forced(harness, name, block, field, value):
    job, before = f"cinder-volume-{name}-key-check", await harness.pod_inputs()

    await harness.edit(BACKEND, name, **{block: {field: value}})
    await find_data(harness, job)

    change = await held(harness, BACKEND, name)
    assert (change.cause, change.fields) == ("StrandsData", (f"spec.{block}.{field}",))
    assert (await harness.condition(BACKEND, name, "ConfigProjected"))[:2] == ("False", "ChangeHeldBack")
    assert await checked_owner(harness, job) == (f"cinder@{name}", ["OS_DATABASE__CONNECTION"])
    assert await harness.pod_inputs() == before

    await force(harness, BACKEND, name)
    assert await harness.pod_inputs() != before
    assert harness.reasons("CinderBackend").count("VolumesStranded") == 1


async def test_edit_that_passes_needs_no_force_and_draws_no_warning(harness):
    await harness.edit(BACKEND, "rbd-a", rbd={"monitors": ["other.test"]})
    await harness.drive()

    assert (await harness.condition(BACKEND, "rbd-a", "Ready"))[0] == "True"
    assert harness.reasons("CinderBackend") == []


async def test_other_edits_are_tested_without_the_database(harness):
    harness.held.add(f"{VOLUME}-key-check")
    await harness.edit(BACKEND, "rbd-a", rbd={"user": "other"})
    await harness.drive()

    assert await checked_owner(harness, f"{VOLUME}-key-check") == (None, [])


async def test_service_that_never_started_keeps_its_storage_too(harness, monkeypatch):
    async def diagnose(_ctx, _pod, host):
        return Diagnosis.model_validate({"host": host, "reason": "CephMonitorsUnreachable", "heldBack": True})

    monkeypatch.setattr(health, "_diagnosis", diagnose)
    await harness.add_pod("volume", await harness.get(DEPLOYMENT, VOLUME), {"phase": "Running", "podIP": "127.0.0.1"})
    await harness.edit(BACKEND, "rbd-a", rbd={"pool": "other"})
    await find_data(harness, f"{VOLUME}-key-check")

    assert (await held(harness, BACKEND, "rbd-a")).cause == "StrandsData"


@pytest.mark.parametrize(("kind", "name"), [(SECRET, "ceph-client-cinder"), (DEPLOYMENT, VOLUME)], ids=["key", "pods"])
async def test_stopped_service_does_not_start_on_other_storage(harness, kind, name):
    await harness.client.delete(kind, harness.key(name))
    if kind is SECRET:
        await harness.drive()

    await harness.edit(BACKEND, "rbd-a", rbd={"pool": "other"})
    await harness.store_key()
    await find_data(harness, f"{VOLUME}-key-check")
    assert (await held(harness, BACKEND, "rbd-a")).cause == "StrandsData"
    assert await harness.names(DEPLOYMENT, VOLUME) == []

    await harness.edit(BACKEND, "rbd-a", rbd={"pool": "volumes"})
    await harness.drive()
    assert (await harness.condition(BACKEND, "rbd-a", "ServiceUp"))[0] == "True"


async def ceph_networks(harness):
    rules = (await harness.get(NETWORK_POLICY, "cinder"))["spec"]["egress"]
    return {peer["ipBlock"]["cidr"] for rule in rules for peer in rule.get("to", ()) if "ipBlock" in peer}


async def test_held_backend_still_reaches_its_cluster(harness):
    await harness.edit(BACKEND, "rbd-a", rbd={"networks": ["10.1.0.0/16"]})
    await harness.edit(CINDER, "cinder", networkPolicy={"ingress": [{"podSelector": {}}]})
    await harness.drive()

    await harness.edit(BACKEND, "rbd-a", rbd={"monitors": ["other.test"], "networks": ["10.2.0.0/16"]})
    await harness.edit(BACKUP_BACKEND, "vault", rbd={"networks": ["10.3.0.0/16"]})
    await find_data(harness, f"{VOLUME}-key-check")
    assert await ceph_networks(harness) >= {"10.1.0.0/16", "10.2.0.0/16"}

    await force(harness, BACKEND, "rbd-a")
    assert await ceph_networks(harness) == {"10.2.0.0/16", "10.3.0.0/16"}


async def delete_with_volumes(harness):
    harness.failing.add(f"{VOLUME}-empty-check")
    await harness.client.delete(BACKEND, harness.key("rbd-a"))
    await harness.drive()


async def test_deleted_backend_is_served_until_it_is_empty(harness):
    before = await harness.pod_inputs()
    await delete_with_volumes(harness)

    assert (await held(harness, BACKEND, "rbd-a")).cause == "NotEmpty"
    assert (await harness.condition(BACKEND, "rbd-a", "Ready"))[:2] == ("False", "Detaching")
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
    assert await harness.pod_inputs() == before

    await harness.edit(CINDER, "cinder", openStackRelease="2027.1", image={"tag": "30.0.0"})
    await harness.drive()
    assert (await harness.get(CINDER, "cinder"))["status"]["installedRelease"] == "2027.1"

    harness.failing.clear()
    await harness.client.delete(JOB, harness.key(f"{VOLUME}-empty-check"), propagation="Background")
    await harness.drive()
    assert await harness.names(BACKEND) == ["nfs-a"]
    assert await harness.names(JOB, VOLUME) == []


async def test_forced_deletion_still_removes_the_service(harness):
    await delete_with_volumes(harness)
    await force(harness, BACKEND, "rbd-a")

    assert await harness.names(BACKEND) == ["nfs-a"]
    assert "ServiceRemoved" in harness.reasons()


@pytest.mark.parametrize("kind", [CINDER, NAMESPACES], ids=["cinder", "namespace"])
async def test_held_deletion_ends_with_the_cinder(harness, kind):
    await delete_with_volumes(harness)

    await harness.client.delete(kind, harness.key("cinder") if kind is CINDER else Key("", harness.namespace))
    await harness.gone(CINDER, "cinder")
    await harness.drive()

    assert "rbd-a" not in await harness.names(BACKEND)


def deletion(harness, *, wait):
    return Deletion(harness.client, wait=wait, timeout=60, report=lambda *_: None, progress=lambda *_: None)


async def test_delete_command_names_the_force_instead_of_waiting(harness):
    await delete_with_volumes(harness)

    with pytest.raises(RefusedError, match="force-rollout CinderBackend rbd-a"):
        await deletion(harness, wait=True).run([(BACKEND, harness.key("rbd-a"))], protect_namespaces=False)


async def test_delete_command_deletes_a_cinder_with_its_backends(harness):
    harness.failing.add(f"{VOLUME}-empty-check")
    doomed = [(CINDER, harness.key("cinder")), (BACKEND, harness.key("rbd-a"))]

    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(deletion(harness, wait=False).run(doomed, protect_namespaces=False))
        await harness.until(BACKEND, "rbd-a", is_terminating)
        while "rbd-a" in await harness.names(BACKEND):
            assert await held(harness, BACKEND, "rbd-a") is None
            await harness.drive()

    assert await harness.names(CINDER) == []


async def remove_target_with_backups(harness):
    harness.failing.add(f"{BACKUP}-empty-check")
    await harness.client.delete(BACKUP_BACKEND, harness.key("vault"))
    await harness.drive()


async def test_removed_backup_target_is_served_until_forced(harness):
    await harness.edit(BACKUP_BACKEND, "vault", rbd={"networks": ["10.3.0.0/16"]})
    await harness.edit(CINDER, "cinder", networkPolicy={"ingress": [{"podSelector": {}}]})
    await harness.drive()
    before = await harness.pod_inputs(), await ceph_networks(harness)

    await remove_target_with_backups(harness)
    assert (await held(harness, CINDER, "cinder")).cause == "NotEmpty"
    assert (await harness.condition(CINDER, "cinder", "BackupReady"))[:2] == ("False", "ChangeHeldBack")
    assert (await harness.pod_inputs(), await ceph_networks(harness)) == before

    await force(harness, CINDER, "cinder")
    assert await harness.names(DEPLOYMENT, BACKUP) == await harness.names(JOB, BACKUP) == []
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


async def test_restoring_the_backup_target_ends_the_hold_without_a_restart(harness):
    before = await harness.pod_inputs()
    await remove_target_with_backups(harness)

    await harness.add_backup_target()
    await harness.drive()

    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
    assert await harness.pod_inputs() == before


async def test_replacing_the_backup_target_is_held_like_an_edit(harness):
    before = await harness.pod_inputs()
    await remove_target_with_backups(harness)

    await harness.client.create(BACKUP_BACKEND, {"metadata": harness.key("other")._asdict(), "spec": NFS_TARGET})
    await find_data(harness, f"{BACKUP}-key-check")

    assert (await held(harness, BACKUP_BACKEND, "other")).cause == "StrandsData"
    assert (await checked_owner(harness, f"{BACKUP}-key-check"))[0] == "backups"
    assert await harness.pod_inputs() == before

    await force(harness, BACKUP_BACKEND, "other")
    assert (await harness.condition(BACKUP_BACKEND, "other", "Ready"))[0] == "True"
