"""Move, back up and restore volumes on a real Cinder, and compare every byte."""

import asyncio

import pytest
from tests.e2e.cinder.backup_model.client import Client
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT
from tests.e2e.cinder.deployment import CINDER, NFS_SERVER, deployed, session
from tests.e2e.cinder.volume_data import Volumes, backup_target
from tests.e2e.cloud import condition, holds

from moorage.cinder.types.backup_backend import KIND
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
BACKUP_BACKEND = KIND.resource
BACKENDS = ("fast", "slow", "other", "nfs-a")


@pytest.fixture(scope="module", params=[DEFAULT, CURRENT], ids=str)
def volumes(request, tmp_path_factory):
    async def attach(found):
        async with session(found.deployment) as api:
            await found.attach(api, *BACKENDS)

    with deployed(tmp_path_factory.mktemp("cinder"), pair=request.param) as running:
        running.openstack("quota", "set", "--volumes", "100", "admin")  # the tests keep their volumes
        asyncio.run(attach(Volumes(running)))
        yield Volumes(running)


@pytest.fixture
async def api(volumes):
    async with session(volumes.deployment) as opened:
        yield opened


async def test_a_move_without_consent_fails_and_harms_neither_volume_nor_service(volumes, api):
    await api.until(CINDER, "cinder", holds("Ready"))
    assert any(text.startswith("spec.volume.migrateTo") for text in await api.events("MigrationDisabled"))
    data, pods = volumes.create("stays", "fast"), await api.volume_pods("fast")
    assert volumes.move("stays", "slow") == "fast"
    assert volumes.digest("stays") == data
    await api.up("fast")
    assert await api.volume_pods("fast") == pods


async def test_data_survives_moves_between_all_kinds_of_backend(volumes, api):
    await api.migrate_to(["NFS", "RBD"], BACKENDS)
    data = volumes.create("moved", "fast")
    for backend in ("slow", "other", "nfs-a", "fast"):
        assert volumes.move("moved", backend) == backend
        assert volumes.digest("moved") == data, backend
    assert volumes.deployment.ceph.images("slow") == volumes.deployment.ceph.images("other") == []

    pods = {name: await api.volume_pods(name) for name in ("fast", "other", "nfs-a")}
    before = (await api.up("slow"))["status"]["volumeService"]["projectionSecret"]
    await api.store_key("slow", volumes.deployment.ceph.rotate_key("slow"))
    await api.restarted("slow", before)
    await volumes.attach(api, "nfs-b")
    for backend in ("slow", "nfs-a", "nfs-b"):
        assert volumes.move("moved", backend) == backend
    assert volumes.digest("moved") == data
    assert {name: await api.volume_pods(name) for name in pods} == pods


async def test_a_raw_volume_moves_although_its_guest_wrote_a_qcow2_header(volumes, api):
    await api.migrate_to(["NFS", "RBD"], BACKENDS)
    volumes.create("nested", "nfs-a")
    id = volumes.deployment.openstack.json("volume", "show", "nested")["id"]
    with (volumes.deployment.export("a") / f"volume-{id}").open("r+b") as file:
        file.write(b"QFI\xfb")
    data = volumes.digest("nested")

    assert (volumes.move("nested", "fast"), volumes.digest("nested")) == ("fast", data)


def create_outdated(volumes, name):
    """Create a volume that has 2 GiB on Ceph and 1 GiB in the database, as after a restore."""
    volumes.create(name, "fast")
    id = volumes.deployment.openstack.json("volume", "show", name)["id"]
    volumes.deployment.ceph.run("rbd", "resize", "--size", "2G", f"fast/volume-{id}")


def repair_size(volumes, name):
    volumes.deployment.openstack("volume", "set", "--size", "2", name)
    volumes.deployment.openstack.wait("volume", "show", name)


async def test_an_outdated_size_stops_a_move_until_it_is_repaired(volumes, api):
    await api.migrate_to(["NFS", "RBD"], BACKENDS)
    create_outdated(volumes, "grown")
    data = volumes.digest("grown")

    assert (volumes.move("grown", "nfs-a"), volumes.digest("grown")) == ("fast", data)

    repair_size(volumes, "grown")
    assert (volumes.move("grown", "nfs-a"), volumes.digest("grown")) == ("nfs-a", data)


async def test_an_outdated_size_stops_a_backup_until_it_is_repaired(volumes, api):
    openstack = volumes.deployment.openstack
    await api.until(CINDER, "cinder", holds("BackupReady"))
    create_outdated(volumes, "larger")

    openstack("volume", "backup", "create", "--name", "partial", "larger")
    refused = openstack.wait("volume", "backup", "show", "partial", status="error", limit=40)
    assert "extend it to 2 GiB" in refused["fail_reason"]

    repair_size(volumes, "larger")
    volumes.back_up("larger", "whole")


async def test_each_kind_of_volume_is_restored_from_each_kind_of_target(volumes, api):
    deployment = volumes.deployment
    data = {backend: volumes.create(f"on-{backend}", backend) for backend in ("fast", "nfs-a")}
    await api.until(CINDER, "cinder", holds("BackupReady"))
    for backend in data:
        volumes.back_up(f"on-{backend}", f"ceph-{backend}")

    vault = backup_target("vault", "NFS", {"server": NFS_SERVER, "path": "/backups"})
    await api.apply([vault])
    await api.until(BACKUP_BACKEND, "vault", holds("ConfigProjected", "False", "MultipleBackupBackends"))
    await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": {"enabled": False}}})
    await api.force(BACKUP_BACKEND, "vault", "StrandsData")
    await api.until(BACKUP_BACKEND, "vault", holds("Ready"))
    for backend, digest in data.items():
        volumes.back_up(f"on-{backend}", f"nfs-{backend}")
        assert volumes.restore(f"nfs-{backend}", f"new-{backend}", backend) == digest

    stored = sorted(deployment.export("backups").rglob("*backup*"))
    await api.client.delete(BACKUP_BACKEND, api.key("vault"))
    await api.apply([backup_target("pool", "RBD", deployment.pool("backups", "backup"))])
    await api.until(BACKUP_BACKEND, "pool", holds("Ready"))
    assert stored
    assert sorted(deployment.export("backups").rglob("*backup*")) == stored
    for backend, digest in data.items():
        assert volumes.restore(f"ceph-{backend}", f"copy-{backend}", backend) == digest

    await api.client.delete(BACKUP_BACKEND, api.key("pool"))
    await api.apply([vault])
    await api.until(BACKUP_BACKEND, "vault", holds("Ready"))
    volumes.write("on-nfs-a", "damage")
    assert volumes.restore("nfs-nfs-a", "on-nfs-a") == data["nfs-a"]


async def test_a_backup_target_that_stops_working_is_named_and_recovers(volumes, api):
    ceph = volumes.deployment.ceph
    for stored in (await api.client.list(BACKUP_BACKEND, api.namespace)).items:
        await api.client.delete(BACKUP_BACKEND, api.key(stored["metadata"]["name"]))
    await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": {"enabled": False}}})
    await api.apply([backup_target("pool", "RBD", volumes.deployment.pool("backups", "backup"))])
    await api.until(BACKUP_BACKEND, "pool", holds("Ready"))
    key = ceph.rotate_key("backup")
    await api.until(CINDER, "cinder", holds("BackupReady", "False", "CephAuthenticationFailed"), limit=90)
    down = await api.until(BACKUP_BACKEND, "pool", holds("Ready", "False"))
    assert "client.backup" in condition(down, "Ready")[2]
    await api.store_key("backup", key)
    await api.until(BACKUP_BACKEND, "pool", holds("Ready"))


async def test_a_backup_without_a_target_fails_at_once_and_frees_its_volume(volumes, api):
    openstack = volumes.deployment.openstack
    volumes.create("unprotected", "nfs-a")
    await api.until(CINDER, "cinder", holds("BackupReady"))
    await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": {"enabled": False}}})
    for stored in (await api.client.list(BACKUP_BACKEND, api.namespace)).items:
        await api.client.delete(BACKUP_BACKEND, api.key(stored["metadata"]["name"]))
    if Client(volumes.deployment, "admin").list("backup"):  # those of the earlier tests
        await api.force(CINDER, "cinder", "NotEmpty")
    await api.gone(resources.DEPLOYMENTS, "cinder-backup")
    openstack("volume", "backup", "create", "--name", "late", "unprotected")
    openstack.wait("volume", "backup", "show", "late", status="error", limit=30)
    openstack.wait("volume", "show", "unprotected", limit=30)
