"""A changed Ceph key is tested before a volume or backup service gets it. tests/e2e/cinder runs the test against Ceph."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, Harness, cephx_key, copies, deployed
from tests.crashpoints import Fence, every_crash_point
from tests.keystone.service.harness import finished_job_status
from tests.waiting import until

from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.cinder.workload.scripts import script_files
from moorage.core.secret_data import secret_data
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.render.bundle import Bundle

pytestmark = pytest.mark.slow

VOLUME, CHECK = "cinder-volume-rbd-a", "cinder-volume-rbd-a-key-check"
BACKUP_CHECK = "cinder-backup-key-check"
REJECTED = "Ceph rejects the key of client.cinder"


async def attached(harness):
    await harness.store_key()
    await harness.attach("rbd-a", "rbd")
    await harness.drive()
    harness.writes.clear()


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        await attached(opened)
        yield opened


async def service(harness):
    return (await harness.get(BACKEND, "rbd-a"))["status"]["volumeService"]


async def pod_spec(harness):
    return (await harness.get(DEPLOYMENT, VOLUME))["spec"]["template"]["spec"]


async def projected(harness):
    return await harness.condition(BACKEND, "rbd-a", "ConfigProjected")


async def store_rejected_key(harness, number=1):
    harness.failing.add(CHECK)
    await harness.store_key(cephx_key(number))
    await harness.drive()


async def test_accepted_key_reaches_the_service_after_its_test(harness):
    before = await service(harness)
    harness.held.add(CHECK)
    await harness.store_key(cephx_key(1))
    await harness.drive()
    assert (await projected(harness))[:2] == ("False", "CheckingCephKey")
    assert await service(harness) == before
    harness.held.clear()
    await harness.drive()
    assert (await service(harness))["projectionSecret"] != before["projectionSecret"]
    assert [write[0] for write in harness.writes if write[1] != "Secret"] == ["create", "update", "delete"]
    assert (await projected(harness))[0] == "True"
    assert "CephKeyHeldBack" not in harness.reasons("CinderBackend")


async def test_rejected_key_leaves_the_service_alone(harness):
    before, pod = await service(harness), await pod_spec(harness)
    await store_rejected_key(harness)
    ended = {"name": "key-check", "state": {"terminated": {"exitCode": 1, "message": f"{REJECTED}\n"}}}
    container = {**ended, "image": "x", "imageID": "x", "ready": False, "restartCount": 0}
    await harness.add_pod("check", await harness.get(JOB, CHECK), {"phase": "Failed", "containerStatuses": [container]})
    await harness.drive()
    status, reason, message = await projected(harness)
    assert (status, reason) == ("False", "CephKeyHeldBack")
    assert REJECTED in message
    assert [event.reason for _, event in harness.events if event.message == message] == ["CephKeyHeldBack"]
    assert (await service(harness), await pod_spec(harness)) == (before, pod)
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"


async def test_job_runs_on_the_nodes_of_the_service(harness):
    volume, jobs = {"deployment": {"nodeSelector": {"role": "storage"}}}, {"nodeSelector": {"role": "batch"}}
    await harness.edit(CINDER, "cinder", volume=volume, jobs=jobs)
    await store_rejected_key(harness)
    assert (await harness.get(JOB, CHECK))["spec"]["template"]["spec"]["nodeSelector"] == {"role": "storage"}


async def test_failed_test_is_repeated_without_clearing_the_condition(harness):
    async def repeated():
        await harness.drive()
        return {job["metadata"]["uid"] for job in (await harness.client.list(JOB, harness.namespace)).items} - known

    await store_rejected_key(harness)
    known = {job["metadata"]["uid"] for job in (await harness.client.list(JOB, harness.namespace)).items}
    failed = finished_job_status(failed=True)
    for item in failed["conditions"]:
        item["lastTransitionTime"] = "2020-01-01T00:00:00Z"
    await harness.client.patch(JOB, harness.key(CHECK), {"status": failed}, subresource="status")
    harness.held.add(CHECK)
    await until(repeated)
    assert (await projected(harness))[1] == "CephKeyHeldBack"
    harness.held.clear()
    harness.failing.clear()
    await harness.drive()
    assert (await projected(harness))[0] == "True"


async def test_reverting_the_key_restarts_nothing_however_many_were_rejected(harness):
    mounted = (await service(harness))["projectionSecret"]
    for number in range(1, 6):
        await store_rejected_key(harness, number)
    assert mounted in await harness.names(SECRET, "cinder-backend-rbd-a-")
    await harness.store_key()
    await harness.drive()
    assert (await projected(harness))[0] == "True"
    assert await harness.names(JOB, CHECK) == []
    assert ("update", "Deployment", VOLUME) not in harness.writes


async def test_held_key_keeps_its_user_and_does_not_block_the_cinders_changes(harness):
    pod = await pod_spec(harness)
    await harness.edit(BACKEND, "rbd-a", rbd={"user": "successor"})
    await store_rejected_key(harness)
    assert await pod_spec(harness) == pod
    await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"osapi_max_limit": "50"}})
    await harness.drive()
    changed = {item["name"] for item in (await pod_spec(harness))["volumes"] if item not in pod["volumes"]}
    assert changed == {"config"}
    assert (await projected(harness))[1] == "CephKeyHeldBack"


@pytest.mark.parametrize(
    ("diagnosis", "rejected", "reason"),
    [
        ({"reason": "CephAuthenticationFailed"}, "key", "ConfigProjected"),
        ({"reason": "CephAuthenticationFailed"}, "key and monitors", "CephKeyHeldBack"),
        ({"reason": "CephMonitorsUnreachable", "heldBack": True}, "", "ConfigProjected"),
        ({"reason": "CephMonitorsUnreachable", "heldBack": True}, "key", "CephKeyHeldBack"),
        ({"reason": "CephMonitorsUnreachable"}, "", "CephKeyHeldBack"),
        ({"reason": "ServiceStarting", "heldBack": True}, "", "CephKeyHeldBack"),
    ],
)
@pytest.mark.sample(2)
async def test_dead_service_gets_a_possible_repair_untested(harness, monkeypatch, diagnosis, rejected, reason):
    async def diagnose(_ctx, _pod, host):
        return Diagnosis.model_validate({"host": host, **diagnosis})

    if "monitors" in rejected:
        await harness.edit(BACKEND, "rbd-a", rbd={"monitors": ["mistyped"]})
    if rejected:
        await store_rejected_key(harness)

    monkeypatch.setattr(health, "_diagnosis", diagnose)
    await harness.add_pod("volume", await harness.get(DEPLOYMENT, VOLUME), {"phase": "Running", "podIP": "127.0.0.1"})
    await store_rejected_key(harness)
    assert (await projected(harness))[1] == reason


async def test_job_of_the_previous_release_is_replaced_before_the_services_are(harness, monkeypatch):
    await store_rejected_key(harness)
    await harness.client.delete(JOB, harness.key(CHECK))
    await harness.gone(JOB, CHECK)
    harness.held |= {CHECK, "cinder-scheduler"}
    await harness.drive()
    await harness.client.patch(
        JOB, harness.key(CHECK), {"status": finished_job_status(failed=False)}, subresource="status"
    )

    files = script_files() | {"check_storage.py": b"# the next release"}
    monkeypatch.setattr("moorage.cinder.workload.scripts._bundle", lambda base: Bundle(base, files))
    await harness.drive()

    assert (await projected(harness))[1] == "CephKeyHeldBack"


@pytest.mark.parametrize(("kind", "name"), [(BACKEND, "rbd-a"), (SECRET, "ceph-client-cinder")], ids=["detach", "skip"])
async def test_job_is_deleted_with_the_service(harness, kind, name):
    await store_rejected_key(harness)
    await harness.client.delete(kind, harness.key(name))
    await harness.drive()
    assert await harness.names(JOB, CHECK) == await harness.names(SECRET, "cinder-backend") == []


async def about_to_reject(harness):
    await attached(harness)
    await harness.store_key(cephx_key(1))


async def test_crash_never_lets_a_rejected_key_in(tmp_path):
    async def drive(harness, fence: Fence):
        harness.failing.add(CHECK)
        await harness.drive(fence)
        assert (await harness.get(DEPLOYMENT, VOLUME))["metadata"]["generation"] == 1

    assert await every_crash_point(copies(tmp_path, about_to_reject), drive, Harness.state) >= 4


async def backing_up(harness):
    pool = {"pool": "backups", "user": "saver", "monitors": ["mon"], "networks": ["10.9.0.0/16"]}
    await harness.store_key(cephx_key(10), "saver")
    await harness.edit(CINDER, "cinder", backup={"enabled": True, "ceph": {**pool, "keySecretRef": {"name": "saver"}}})
    await harness.drive()


async def backup_keys(harness):
    volumes = (await harness.get(DEPLOYMENT, "cinder-backup"))["spec"]["template"]["spec"]["volumes"]
    name = next(item["secret"]["secretName"] for item in volumes if item["name"] == "backup")
    files = secret_data(await harness.get(SECRET, name))
    return {file.split(".")[-2]: data.split()[-1].decode() for file, data in files.items() if file.endswith("keyring")}


async def test_backup_service_keeps_its_key_and_still_gets_those_of_backends(harness):
    await backing_up(harness)
    harness.writes.clear()
    harness.failing.add(BACKUP_CHECK)
    await harness.store_key(cephx_key(11), "saver")
    await harness.edit(CINDER, "cinder", backup={"ceph": {"user": "successor", "monitors": ["other"]}})
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "BackupReady"))[:2] == ("False", "CephKeyHeldBack")
    assert harness.reasons().count("CephKeyHeldBack") == 1
    assert ("update", "Deployment", "cinder-backup") not in harness.writes
    await harness.store_key(cephx_key(1))
    await harness.drive()
    assert await backup_keys(harness) == {"saver": cephx_key(10), "cinder": cephx_key(1)}
    harness.failing.clear()
    await harness.store_key(cephx_key(12), "saver")
    await harness.drive()
    assert await backup_keys(harness) == {"successor": cephx_key(12), "cinder": cephx_key(1)}
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
    assert await harness.names(JOB, BACKUP_CHECK) == []
    assert len(await harness.names(SECRET, "cinder-backup")) == 1


async def about_to_rotate_backup_key(harness):
    await backing_up(harness)
    await harness.store_key(cephx_key(11), "saver")


@pytest.mark.acceptance
async def test_crash_during_backup_key_rotation_converges(tmp_path):
    assert await every_crash_point(copies(tmp_path, about_to_rotate_backup_key), Harness.drive, Harness.state) >= 6
