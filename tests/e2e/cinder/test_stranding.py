"""No edit or deletion strands volumes or backups unless it is forced. Requests to a real Cinder are the judge."""

import subprocess

import pytest
import yaml
from tests.e2e.cinder.backup_model.client import Client
from tests.e2e.cinder.deployment import BACKEND, CINDER, NFS_SERVER, deployed, session
from tests.e2e.cinder.volume_data import Volumes, backup_target
from tests.e2e.cloud import holds
from tests.real.mariadb import CLIENT, mariadb
from tests.real.process import poll

from moorage.cinder.types.backup_backend import KIND as BACKUP_KIND
from moorage.core.secret_data import secret_data
from moorage.demo.servers.ceph import ceph
from moorage.kube import resources

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
BACKUP_BACKEND = BACKUP_KIND.resource


@pytest.fixture(scope="module")
def deployment(tmp_path_factory):
    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        yield running


@pytest.fixture
async def api(deployment):
    async with session(deployment) as opened:
        yield opened


@pytest.fixture
def cinder(deployment):
    return Client(deployment, "admin")


def create(cinder, kind, **fields):
    id = cinder.create(kind, **fields)
    assert cinder.outcome(kind, id) == "available"
    return id


def extend(cinder, volume):
    cinder.act(volume, "os-extend", new_size=cinder.show("volume", volume)["size"] + 1)
    return cinder.outcome("volume", volume)


def restore(cinder, backup, volume):
    cinder.restore(backup, volume)
    return cinder.outcome("volume", volume)


def delete(cinder, kind, id):
    cinder.call("DELETE", f"/{kind}s/{id}")
    poll(lambda: cinder.show(kind, id)["status"] == "gone", what=f"{kind} {id} is deleted", limit=60)


async def edit(api, resource, name, **spec):
    await api.client.patch(resource, api.key(name), {"spec": spec})


async def rolled_out(api, name):
    await api.until(BACKEND, name, holds("Ready"), 120)
    await api.up(name)


async def test_nfs_export_changes_only_if_empty_forced_or_reverted(deployment, api, cinder):
    await Volumes(deployment).attach(api, "nfs-b")
    await edit(api, BACKEND, "nfs-b", nfs={"path": "/a"})
    await rolled_out(api, "nfs-b")
    first = create(cinder, "volume", size=1, volume_type="nfs-b")
    assert (deployment.export("a") / f"volume-{first}").exists()

    await edit(api, BACKEND, "nfs-b", nfs={"path": "/b"})
    held = await api.held(BACKEND, "nfs-b", "StrandsData")
    assert held.fields == ("spec.nfs.path",)
    assert extend(cinder, first) == "available"

    await api.force(BACKEND, "nfs-b", "StrandsData")
    await rolled_out(api, "nfs-b")
    create(cinder, "volume", size=1, volume_type="nfs-b")
    assert await api.events("VolumesStranded")

    await edit(api, BACKEND, "nfs-b", nfs={"path": "/a"})
    await rolled_out(api, "nfs-b")
    assert extend(cinder, first) == "available"


async def test_ceph_monitors_change_only_within_the_cluster(deployment, api, cinder, tmp_path):
    await Volumes(deployment).attach(api, "fast")
    volume = create(cinder, "volume", size=1, volume_type="fast")
    await api.until(CINDER, "cinder", holds("Ready"))
    backup = create(cinder, "backup", volume_id=volume)

    await edit(api, BACKEND, "fast", rbd={"monitors": [deployment.ceph.monitor]})
    await edit(api, CINDER, "cinder", backup={"ceph": {"monitors": [deployment.ceph.address]}})
    await rolled_out(api, "fast")
    await api.until(CINDER, "cinder", holds("Ready"))

    with ceph(tmp_path / "other") as other:
        for pool, user in (("fast", "fast"), ("backups", "backup")):
            other.create_pool(pool)
            await api.store_key(f"other-{user}", other.create_user(user, pool))

        elsewhere = {"monitors": [other.monitor]}
        await edit(api, BACKEND, "fast", rbd={**elsewhere, "keySecretRef": {"name": "ceph-other-fast"}})
        await edit(api, CINDER, "cinder", backup={"ceph": {**elsewhere, "keySecretRef": {"name": "ceph-other-backup"}}})
        await api.held(BACKEND, "fast", "StrandsData")
        await api.held(CINDER, "cinder", "StrandsData")
        assert restore(cinder, backup, volume) == "available"

        await edit(api, CINDER, "cinder", backup={"ceph": deployment.pool("backups", "backup")})
        await api.force(BACKEND, "fast", "StrandsData")
        await rolled_out(api, "fast")

        await edit(api, BACKEND, "fast", rbd=deployment.pool("fast", "fast"))
        await rolled_out(api, "fast")

    assert extend(cinder, volume) == "available"
    await api.until(CINDER, "cinder", holds("Ready"))
    delete(cinder, "backup", backup)


async def test_backup_target_is_kept_while_it_has_backups(deployment, api, cinder):
    await Volumes(deployment).attach(api, "nfs-locked")
    volume = create(cinder, "volume", size=1, volume_type="nfs-locked")
    await api.until(CINDER, "cinder", holds("Ready"))
    on_ceph = create(cinder, "backup", volume_id=volume)

    await edit(api, CINDER, "cinder", backup={"enabled": False})
    await api.held(CINDER, "cinder", "NotEmpty")
    await api.apply([backup_target("vault", "NFS", {"server": NFS_SERVER, "path": "/backups"})])
    await api.held(BACKUP_BACKEND, "vault", "StrandsData")
    delete(cinder, "backup", on_ceph)
    assert deployment.ceph.images("backups") == []

    await api.until(BACKUP_BACKEND, "vault", holds("Ready"))
    on_nfs = create(cinder, "backup", volume_id=volume)
    await edit(api, BACKUP_BACKEND, "vault", nfs={"path": "/b"})
    await api.force(BACKUP_BACKEND, "vault", "StrandsData")
    await api.until(BACKUP_BACKEND, "vault", holds("Ready"))
    await edit(api, BACKUP_BACKEND, "vault", nfs={"path": "/backups"})
    await api.until(BACKUP_BACKEND, "vault", holds("Ready"))

    await api.client.delete(BACKUP_BACKEND, api.key("vault"))
    await api.held(CINDER, "cinder", "NotEmpty")
    assert restore(cinder, on_nfs, volume) == "available"

    await api.force(CINDER, "cinder", "NotEmpty")
    await api.gone(resources.DEPLOYMENTS, "cinder-backup")


async def test_outdated_copy_of_the_database_is_held(deployment, api, cinder, tmp_path):
    await Volumes(deployment).attach(api, "slow")
    login, argv, env = await api.database_login()
    dump = subprocess.check_output([f"{CLIENT}-dump", *argv, "cinder"], env=env, text=True)  # noqa: ASYNC221
    volume = create(cinder, "volume", size=1, volume_type="slow")
    declared = (await api.client.get(CINDER, api.key("cinder")))["spec"]["database"]

    with mariadb(tmp_path / "copy") as copy:
        copy.sql(
            f"CREATE DATABASE cinder; CREATE USER '{login['username']}' IDENTIFIED BY '{login['password']}';"
            f" GRANT ALL ON cinder.* TO '{login['username']}'; USE cinder; {dump}"
        )
        await edit(api, CINDER, "cinder", database={"host": copy.host, "port": copy.port})
        assert (await api.held(CINDER, "cinder", "ExistingDatabase")).revision, "it can be forced"
        assert extend(cinder, volume) == "available"

    other_name = declared["host"].removesuffix(".cluster.local")
    await edit(api, CINDER, "cinder", database={**declared, "host": other_name, "port": None})
    await api.until(resources.SECRETS, "cinder-db-connection", lambda obj: f"{other_name}:" in str(secret_data(obj)))
    await api.until(CINDER, "cinder", holds("Ready"))
    assert cinder.show("volume", volume)["size"] == 2


async def test_deleted_backend_serves_until_it_is_empty(deployment, api, cinder):
    await Volumes(deployment).attach(api, "leaving")
    volume = create(cinder, "volume", size=1, volume_type="leaving")

    await api.client.delete(BACKEND, api.key("leaving"))
    await api.held(BACKEND, "leaving", "NotEmpty")
    assert extend(cinder, volume) == "available"

    delete(cinder, "volume", volume)
    await api.gone(BACKEND, "leaving")
    assert deployment.ceph.images("leaving") == []


async def test_whole_cinder_is_deleted_despite_its_volumes(deployment, api, cinder, tmp_path):
    await Volumes(deployment).attach(api, "last")
    volume = create(cinder, "volume", size=1, volume_type="last")
    stored = [await api.client.get(BACKEND, api.key("last")), await api.client.get(CINDER, api.key("cinder"))]
    (tmp_path / "cinder.yaml").write_text(yaml.safe_dump_all(stored))

    deployment.machine.run("delete", "-f", str(tmp_path / "cinder.yaml"))

    assert not await api.exists(CINDER, "cinder")
    assert deployment.ceph.images("last") == [f"volume-{volume}"]
