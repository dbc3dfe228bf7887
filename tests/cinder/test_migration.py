"""The access that volume pods get to each other's storage."""

import json

import pytest
from tests.cinder.harness import BACKEND, CINDER, EXAMPLES, cephx_key, deployed, example

from moorage.app.offline.lint import lint_files
from moorage.cinder.service.validation.combinations import migration_warnings
from moorage.core.secret_data import secret_data
from moorage.openstack.kinds import DEPLOYMENT, SECRET
from moorage.runtime.manifests.offline import path_of
from moorage.schema.review import Remark


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        for number, name in enumerate(("fast", "slow")):
            await opened.store_key(cephx_key(number), name)
            await opened.attach(name, "rbd", rbd={"pool": name, "user": name, "keySecretRef": {"name": name}})
        await opened.attach("files")
        await opened.drive()
        yield opened


async def allow(harness, *types):
    await harness.edit(CINDER, "cinder", volume={"migrateTo": list(types)})
    await harness.drive()
    harness.writes.clear()


async def shared(harness):
    return {name: data.decode() for name, data in secret_data(await harness.get(SECRET, "cinder-migration")).items()}


async def pod(harness, backend):
    return (await harness.get(DEPLOYMENT, f"cinder-volume-{backend}"))["spec"]["template"]["spec"]


async def test_no_pod_gets_another_backends_storage_by_default(harness):
    assert await harness.names(SECRET, "cinder-migration") == []
    assert "cinder-migration" not in str(await pod(harness, "fast"))
    assert "MigrationDisabled" in harness.reasons()


@pytest.mark.parametrize(("listed", "warned"), [(["RBD"], True), (["NFS"], False), ([], False)])
def test_a_list_without_the_backends_types_gets_a_warning(listed, warned):
    assert bool(list(migration_warnings(listed, example("cinder-backends/nfs.yaml") * 2))) == warned


@pytest.mark.slow
async def test_only_the_listed_types_are_shared(harness):
    await allow(harness, "RBD")
    assert set(await shared(harness)) == {
        "ceph.client.fast.keyring", "ceph.client.slow.keyring", "fast.backend.conf", "slow.backend.conf",
    }  # fmt: skip
    assert "privileged" not in str(await pod(harness, "fast"))
    await allow(harness, "NFS")
    assert list(await shared(harness)) == ["exports.json"]
    assert "privileged" in str(await pod(harness, "fast"))
    harness.events.clear()
    await allow(harness)
    assert await harness.names(SECRET, "cinder-migration") == []
    assert "MigrationDisabled" not in harness.reasons()


@pytest.mark.slow
async def test_a_backend_reports_a_config_path_that_every_pod_has(harness):
    await allow(harness, "RBD")
    [service] = (await pod(harness, "slow"))["containers"]
    assert {"name": "OS_SLOW__RBD_CEPH_CONF", "value": "/etc/ceph/slow.backend.conf"} in service["env"]
    assert cephx_key(1) in (await shared(harness))["slow.backend.conf"]


@pytest.mark.slow
async def test_editing_attaching_and_detaching_restart_no_other_backend(harness):
    await allow(harness, "NFS", "RBD")
    await harness.store_key(cephx_key(7), "slow")
    await harness.attach("more", nfs={"path": "/more"})
    await harness.client.delete(BACKEND, harness.key("files"))
    await harness.drive()
    assert {name for verb, kind, name in harness.writes if (verb, kind) == ("update", "Deployment")} == {
        "cinder-volume-slow"
    }
    data = await shared(harness)
    assert cephx_key(7) in data["ceph.client.slow.keyring"]
    assert list(json.loads(data["exports.json"])) == ["nfs.example.com:/more"]

    await harness.client.delete(BACKEND, harness.key("slow"))
    await harness.drive()
    assert cephx_key(7) not in str(await shared(harness))


@pytest.mark.slow
async def test_two_keys_for_one_file_are_reported(harness):
    await harness.attach("twin", "rbd", rbd={"user": "fast", "monitors": ["far"], "keySecretRef": {"name": "slow"}})
    await allow(harness, "RBD")
    assert "CephFileConflict" in harness.reasons()
    assert cephx_key(0) in (await shared(harness))["ceph.client.fast.keyring"]


@pytest.mark.parametrize(("backends", "is_noted"), [(["nfs"], False), (["nfs", "rbd"], True)])
def test_lint_notes_that_several_backends_cannot_exchange_volumes(backends, is_noted):
    files = [EXAMPLES / "cinder/40-cinder.yaml", *(EXAMPLES / f"cinder-backends/{name}.yaml" for name in backends)]

    result = lint_files(list(map(str, files)), ())

    assert result.valid(strict=True)
    assert [path_of(note.message) for note in result.notes] == ["spec.volume.migrateTo"] * is_noted


def test_list_without_a_type_in_use_is_a_warning():
    (warning,) = migration_warnings(["RBD"], example("cinder-backends/nfs.yaml") * 2)

    assert not isinstance(warning, Remark)
