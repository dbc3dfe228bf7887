"""When the backend controller runs the Job of the volume types. test_apply_types.py shows what that Job does."""

import json

import pytest
from tests.cinder.harness import BACKEND, CINDER, deployed, example, with_storage

from moorage.cinder.workload import health
from moorage.cinder.workload.diagnosis import Diagnosis
from moorage.openstack.kinds import DEPLOYMENT, JOB, POD, SECRET
from moorage.openstack.workloads.jobs import input_hash

pytestmark = pytest.mark.slow
NVME = {"name": "nvme", "private": True}
TYPES_JOB = "cinder-rbd-a-volume-types"
APPLIED = ("True", "VolumeTypesApplied")
EARLIER, LATER = "2000-01-01T00:00:00Z", "2999-01-01T00:00:00Z"


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path, with_storage) as opened:
        yield opened


@pytest.fixture
async def applied(harness, monkeypatch):
    """The monitor's report of the types of rbd-a."""
    found = {"revision": "", "read_at": EARLIER}

    async def diagnosis(_ctx, _pod, host):
        inventory = {"services": [], "usage": {}, "unsettled": [], "applied_types": found}
        return Diagnosis.model_validate_json(json.dumps({"host": host, "inventory": inventory}))

    monkeypatch.setattr(health, "_diagnosis", diagnosis)
    deployment = await harness.get(DEPLOYMENT, "cinder-volume-rbd-a")
    await harness.add_pod("volume", deployment, {"phase": "Running", "podIP": "127.0.0.1"})
    return found


async def declare(harness, types):
    await harness.edit(BACKEND, "rbd-a", volumeTypes=types)
    await harness.drive()


async def reason(harness, condition="VolumeTypesReady", name="rbd-a"):
    return (await harness.condition(BACKEND, name, condition))[:2]


async def types_of_job(harness):
    job = await harness.get(JOB, TYPES_JOB)
    return [*map(json.loads, job["spec"]["template"]["spec"]["containers"][0]["command"][4:])]


async def test_backend_without_types_has_no_job_and_no_condition(harness, applied):
    await harness.drive()

    assert await harness.names(JOB, "cinder-rbd-a") == []
    assert await reason(harness) == ("", "")


async def test_edits_run_the_job_and_restart_nothing(harness):
    before = await harness.pod_inputs()

    for types in ([NVME], [NVME, {"name": "standard", "default": True}], None):
        await declare(harness, types)
        assert await types_of_job(harness) == (types or [])
        assert await reason(harness) == APPLIED

    assert await harness.pod_inputs() == before


async def test_ready_waits_for_the_job(harness):
    harness.held.add(TYPES_JOB)
    await declare(harness, [NVME])
    assert await reason(harness) == ("False", "ApplyingVolumeTypes")
    assert await reason(harness, "Ready") == ("False", "NotAllReady")

    harness.held.clear()
    harness.failing.add(TYPES_JOB)
    await harness.drive()
    assert await reason(harness) == ("False", "VolumeTypesFailed")


async def test_new_backend_starts_after_its_types(harness):
    [backend] = example("cinder-backends/nfs.yaml")
    backend["metadata"]["name"] = "new"
    backend["spec"]["volumeTypes"] = [NVME]
    harness.held.add("cinder-new-volume-types")

    await harness.client.create(BACKEND, backend)
    await harness.drive()
    assert not await harness.exists(DEPLOYMENT, "cinder-volume-new")

    harness.held.clear()
    await harness.drive()
    assert await reason(harness, "ServiceUp", "new") == ("True", "ServiceUp")


async def test_failed_job_does_not_keep_a_stopped_backend_down(harness):
    harness.failing.add(TYPES_JOB)
    await harness.client.delete(SECRET, harness.key("ceph-client-cinder"))
    await harness.drive()
    assert not await harness.exists(DEPLOYMENT, "cinder-volume-rbd-a")

    await harness.store_key()
    await declare(harness, [NVME])

    assert await reason(harness, "ServiceUp") == ("True", "ServiceUp")


async def test_type_is_removed_while_the_key_is_missing(harness):
    await declare(harness, [NVME])
    await harness.client.delete(SECRET, harness.key("ceph-client-cinder"))
    await harness.drive()

    await declare(harness, None)

    assert await types_of_job(harness) == []


async def test_only_a_change_after_the_job_repeats_it(harness, applied):
    await declare(harness, [NVME])
    job = await harness.get(JOB, TYPES_JOB)
    harness.held.add(TYPES_JOB)

    for revision, read_at in (("changed", EARLIER), (input_hash(job), LATER)):
        applied |= {"revision": revision, "read_at": read_at}
        await harness.drive()
        assert await reason(harness) == APPLIED

    applied |= {"revision": "changed"}
    await harness.drive()
    assert await reason(harness) == ("False", "ApplyingVolumeTypes")


async def test_types_that_only_the_database_knows_are_removed(harness, applied):
    applied |= {"revision": "of an earlier backend"}
    await harness.drive()

    assert await types_of_job(harness) == []


async def test_types_need_their_patch(harness):
    await harness.edit(CINDER, "cinder", disabledPatches=["volume-types"])
    await declare(harness, [NVME])

    assert await reason(harness) == ("False", "VolumeTypesFailed")


async def test_deletion_stops_the_job_before_it_removes_the_types(harness):
    removal = "cinder-rbd-a-service-remove"
    harness.held |= {TYPES_JOB, removal}
    await declare(harness, [NVME])
    await harness.add_pod(
        "types", await harness.get(JOB, TYPES_JOB), {"phase": "Running"}, finalizers=["test/stopping"]
    )

    await harness.client.delete(BACKEND, harness.key("rbd-a"))
    await harness.drive()
    assert not await harness.exists(JOB, removal)

    await harness.client.patch(POD, harness.key("types"), {"metadata": {"finalizers": None}})
    await harness.gone(JOB, TYPES_JOB, limit=20)
    await harness.drive()
    steps = (await harness.get(JOB, removal))["spec"]["template"]["spec"]["initContainers"]
    assert steps[-1]["command"][-2:] == ["cinder@rbd-a", "--detach"]

    harness.held.clear()
    await harness.drive()
    assert not await harness.exists(BACKEND, "rbd-a")
