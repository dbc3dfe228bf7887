"""The guards of `moorage cinder move-volumes`. tests/e2e/cinder/test_findings.py runs it on real volumes."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, deployed, with_storage

from moorage.app.jobs.move_volumes import Move, move_job
from moorage.cinder.scripts.commands.move_volumes import Storage, obstacles
from moorage.cinder.types.service import parse_cinder
from moorage.core.errors import InputError, RefusedError
from moorage.openstack.kinds import DEPLOYMENT, JOB

EXPORT = Storage({"volume-a"}, "volume-%s", "nfs:/a")


def volume(id="a", **fields):
    plain = {"migration_status": "", "has_snapshots": 0, "attach_status": "detached", "provider_location": "old:/a"}
    return {"id": id, "name_id": id, "group_id": None, **plain, **fields}


@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({"name_id": "b"}, "has no volume-b"),
        ({"migration_status": "migrating"}, "partial copy"),
        ({"has_snapshots": 1}, "snapshots"),
        ({"attach_status": "attached"}, "outdated copy"),
    ],
)
def test_volume_stays_if_its_data_may_be_elsewhere(fields, cause):
    assert cause in EXPORT.obstacle(volume(**fields))


def test_group_is_not_split():
    assert obstacles([volume(), volume("b")], EXPORT).keys() == {"b"}
    assert obstacles([volume(group_id="g"), volume("b", group_id="g")], EXPORT).keys() == {"a", "b"}


@pytest.mark.parametrize("host", ["", "old@ceph#ceph", "old\n"])
def test_malformed_host_is_refused(host):
    with pytest.raises(InputError, match="--from-host"):
        Move(host, "rbd-a", 1)


@pytest.mark.slow
async def test_unfit_backends_are_refused_without_a_job(tmp_path):
    async with deployed(tmp_path, with_storage) as harness:
        await harness.edit(BACKEND, "nfs-a", nfs={"path": "/elsewhere"})
        for source, backend, problem in (
            ("old@ceph", "typo", "has no CinderBackend typo"),
            ("old@ceph", "nfs-a", "is not ready"),
            ("cinder@nfs-a", "rbd-a", "is an attached backend"),
        ):
            with pytest.raises(RefusedError, match=problem):
                await Move(source, backend, 1).preview(harness.client, harness.namespace)

        assert await harness.names(JOB, "cinder-manage") == []


@pytest.mark.slow
async def test_job_mounts_the_export_beside_the_running_service(tmp_path):
    async with deployed(tmp_path, with_storage) as harness:
        cinder = parse_cinder(await harness.get(CINDER, "cinder"))
        job = move_job(cinder, await harness.get(DEPLOYMENT, "cinder-volume-nfs-a"), "--source=$(POD_IP)")
        pod = (await harness.client.create(JOB, job))["spec"]["template"]["spec"]

    [container] = pod["containers"]
    assert [item["name"] for item in pod["initContainers"]] == ["database", "mount"]
    assert "--source=$$(POD_IP)" in container["command"]
    assert "restartPolicy" not in container
    assert not pod.get("affinity")
