"""Detaching a backend, and surviving a crash between any two writes."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, Harness, cephx_key, copies, deployed
from tests.crashpoints import every_crash_point
from tests.keystone.service.harness import finished_job_status

from moorage.cinder.backend.state import FINALIZER, FORCE_RELEASE
from moorage.core.meta import Key
from moorage.kube.resources import NAMESPACES
from moorage.openstack.kinds import DEPLOYMENT, JOB, POD, SECRET

pytestmark = pytest.mark.slow

REMOVAL, VOLUME = "cinder-nfs-a-service-remove", "cinder-volume-nfs-a"
ANNOTATION = "cobaltcore.c5c3.io/last-service-remove-nfs-a-job-uid"


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        await opened.edit(CINDER, "cinder", volume={"migrateTo": []})
        await opened.attach("nfs-a")
        await opened.attach("nfs-a-b", nfs={"path": "/other"})
        await opened.drive()
        opened.writes.clear()
        yield opened


async def detach(harness, name="nfs-a"):
    await harness.client.delete(BACKEND, harness.key(name))
    await harness.drive()


@pytest.mark.case("B51")
async def test_the_job_waits_for_a_slow_pod_and_the_secrets_wait_for_the_job(harness):
    hold = {"finalizers": ["example.com/slow"]}
    await harness.add_pod("slow", await harness.get(DEPLOYMENT, VOLUME), {"phase": "Running"}, **hold)
    sibling = await harness.get(DEPLOYMENT, "cinder-volume-nfs-a-b")
    harness.held = {VOLUME, REMOVAL}
    await detach(harness)
    assert (await harness.get(DEPLOYMENT, VOLUME))["metadata"]["finalizers"] == ["foregroundDeletion"]
    assert await harness.names(JOB, REMOVAL) == []
    assert (await harness.condition(BACKEND, "nfs-a", "Ready"))[:2] == ("False", "Detaching")

    await harness.client.patch(DEPLOYMENT, harness.key(VOLUME), {"metadata": {"finalizers": None}})  # an impatient user
    await harness.drive()
    assert await harness.names(JOB, REMOVAL) == []

    await harness.client.patch(POD, harness.key("slow"), {"metadata": {"finalizers": None}})
    await harness.gone(POD, "slow")
    await harness.drive()
    assert await harness.names(JOB, REMOVAL) == [REMOVAL]
    assert len(await harness.names(SECRET, "cinder-backend-")) == 2
    assert (await harness.condition(CINDER, "cinder", "VolumeServicesReady"))[1] == "ServiceRemoveInProgress"

    result = {"name": "cinder-manage", "state": {"terminated": {"exitCode": 0, "message": '{"volumes": 7}'}}}
    await harness.add_pod(
        "removal", await harness.get(JOB, REMOVAL), {"phase": "Succeeded", "containerStatuses": [result]}
    )
    harness.held.clear()
    await harness.drive()
    assert await harness.names(BACKEND) == ["nfs-a-b"]
    assert [name.rpartition("-")[0] for name in await harness.names(SECRET, "cinder-backend-")] == [
        "cinder-backend-nfs-a-b"
    ]
    assert await harness.names(JOB, REMOVAL) == []
    assert await harness.get(DEPLOYMENT, "cinder-volume-nfs-a-b") == sibling
    assert harness.reasons() == ["ServiceRemoved", "VolumesLeftOnBackend"]
    assert harness.events[-1][1].message.startswith("7 volumes")


@pytest.mark.case("B51")
async def test_a_failed_job_keeps_the_finalizer_until_it_is_deleted(harness):
    harness.failing.add(REMOVAL)
    await detach(harness)
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "VolumeServicesReady"))[:2] == ("False", "ServiceRemoveJobFailed")
    assert harness.reasons().count("ServiceRemoveJobFailed") == 1
    job = await harness.get(JOB, REMOVAL)
    assert (await harness.get(CINDER, "cinder"))["metadata"]["annotations"][ANNOTATION] == job["metadata"]["uid"]
    harness.failing.clear()
    await harness.client.delete(JOB, harness.key(REMOVAL), propagation="Background")
    await harness.drive()
    assert await harness.names(BACKEND) == ["nfs-a-b"]
    assert not (await harness.get(CINDER, "cinder"))["metadata"].get("annotations")


async def test_force_release_skips_a_failing_removal(harness):
    harness.failing.add(REMOVAL)
    await detach(harness)
    await force_release(harness)
    assert await harness.names(BACKEND) == ["nfs-a-b"]
    assert await harness.names(JOB, REMOVAL) == []
    assert harness.reasons("CinderBackend") == ["ServiceRemoveSkipped"]


async def test_the_job_of_an_earlier_backend_is_not_taken_for_success(harness):
    harness.held.add(REMOVAL)
    await detach(harness)
    old = await harness.get(JOB, REMOVAL)
    await harness.client.patch(
        JOB, harness.key(REMOVAL), {"status": finished_job_status(failed=False)}, subresource="status"
    )
    await remove_finalizer(harness)

    await harness.attach("nfs-a")
    await harness.client.patch(BACKEND, harness.key("nfs-a"), {"metadata": {"finalizers": [FINALIZER]}})
    harness.held.clear()
    harness.failing.add(REMOVAL)
    await detach(harness)

    assert (await harness.get(JOB, REMOVAL))["metadata"]["uid"] != old["metadata"]["uid"]
    assert "nfs-a" in await harness.names(BACKEND)


async def remove_finalizer(harness):
    await harness.client.patch(BACKEND, harness.key("nfs-a"), {"metadata": {"finalizers": None}})


async def remove_finalizer_and_reconcile(harness):
    await remove_finalizer(harness)
    await harness.drive()


async def force_release(harness):
    await harness.client.patch(BACKEND, harness.key("nfs-a"), {"metadata": {"annotations": {FORCE_RELEASE: "true"}}})
    await harness.drive()


@pytest.mark.parametrize("release", [remove_finalizer, remove_finalizer_and_reconcile, force_release])
@pytest.mark.sample(1)
async def test_a_recreated_backend_starts_only_after_the_earlier_removal_has_stopped(harness, release):
    harness.held.add(REMOVAL)
    await detach(harness)
    job = await harness.get(JOB, REMOVAL)
    await harness.add_pod("removal", job, {"phase": "Running"}, finalizers=["example.com/slow"])
    await release(harness)

    await harness.attach("nfs-a")
    await harness.drive()
    assert VOLUME not in await harness.names(DEPLOYMENT)
    assert (await harness.condition(BACKEND, "nfs-a", "ConfigProjected"))[:2] == ("False", "WaitingForProjection")

    await harness.client.patch(POD, harness.key("removal"), {"metadata": {"finalizers": None}})
    await harness.gone(JOB, REMOVAL)
    await harness.drive()
    assert (await harness.condition(BACKEND, "nfs-a", "ServiceUp"))[0] == "True"


async def test_children_are_removed_after_a_finalizer_was_removed_by_hand(harness):
    await remove_finalizer(harness)
    await detach(harness)
    assert await harness.names(DEPLOYMENT, "cinder-volume") == ["cinder-volume-nfs-a-b"]
    assert len(await harness.names(SECRET, "cinder-backend-")) == 1


async def test_another_finalizer_does_not_repeat_the_removal(harness):
    finalizers = [*(await harness.get(BACKEND, "nfs-a"))["metadata"]["finalizers"], "example.com/other"]
    await harness.client.patch(BACKEND, harness.key("nfs-a"), {"metadata": {"finalizers": finalizers}})
    await detach(harness)
    assert (await harness.get(BACKEND, "nfs-a"))["metadata"]["finalizers"] == ["example.com/other"]
    assert harness.writes.count(("create", "Job", REMOVAL)) == 1


async def test_a_backend_is_released_once_its_cinder_is_gone(harness):
    await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"finalizers": ["example.com/slow"]}})
    await harness.client.delete(CINDER, harness.key("cinder"))
    await detach(harness)
    assert "nfs-a" in await harness.names(BACKEND)
    await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"finalizers": None}})
    await harness.gone(DEPLOYMENT, VOLUME)
    await harness.drive()
    assert await harness.names(BACKEND) == ["nfs-a-b"]
    assert harness.reasons("CinderBackend") == ["ServiceRemoveSkipped"]
    assert (await harness.condition(BACKEND, "nfs-a-b", "ConfigProjected"))[:2] == ("False", "WaitingForProjection")


async def test_deleting_the_namespace_finishes_despite_a_failed_removal(harness):
    harness.failing.add(REMOVAL)
    await detach(harness)
    await harness.client.delete(NAMESPACES, Key("", "openstack"))
    await harness.gone(CINDER, "cinder")
    await harness.until(BACKEND, "nfs-a-b", lambda obj: obj["metadata"].get("deletionTimestamp"))
    await harness.drive()
    await harness.gone(NAMESPACES, "openstack", limit=60)
    assert harness.reasons("CinderBackend") == ["ServiceRemoveSkipped"] * 2


@pytest.mark.case("B52")
async def test_a_stored_backend_with_a_long_name_attaches_and_detaches(harness):
    name = "long." * 30 + "name"
    await harness.attach(name)
    await harness.drive()
    assert (await harness.condition(BACKEND, name, "Ready"))[0] == "True"
    await detach(harness, name)
    assert name not in await harness.names(BACKEND)
    assert "ServiceRemoved" in harness.reasons()


async def about_to_attach(harness):
    await harness.store_key(cephx_key(0))
    target = {"pool": "backups", "user": "backup", "monitors": ["mon"], "networks": ["10.0.0.0/8"]}
    backup = {"enabled": True, "ceph": {**target, "keySecretRef": {"name": "ceph-backup"}}}
    await harness.store_key(name="ceph-backup")
    await harness.edit(CINDER, "cinder", backup=backup)
    await harness.drive()
    await harness.attach("rbd-a", "rbd")


async def about_to_rotate(harness):
    await about_to_attach(harness)
    await harness.drive()
    await harness.store_key(cephx_key(1))


async def about_to_detach(harness):
    await about_to_rotate(harness)
    await harness.drive()
    await harness.client.delete(BACKEND, harness.key("rbd-a"))


@pytest.mark.parametrize(("prepare", "least"), [(about_to_detach, 10), (about_to_attach, 8), (about_to_rotate, 6)])
@pytest.mark.sample(1)
async def test_a_crash_between_any_two_writes_converges(tmp_path, prepare, least):
    assert await every_crash_point(copies(tmp_path, prepare), Harness.drive, Harness.state) >= least


async def test_a_foreign_job_with_the_removal_jobs_name_is_kept(harness):
    template = {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "other"}]}}
    manifest = {"metadata": harness.key(REMOVAL)._asdict(), "spec": {"template": template}}
    foreign = await harness.client.create(JOB, manifest)
    harness.held.add(REMOVAL)

    await detach(harness)
    assert await harness.get(JOB, REMOVAL) == foreign
    assert (await harness.get(BACKEND, "nfs-a"))["status"]["volumeService"]["reason"] == "ServiceRemoveJobFailed"
