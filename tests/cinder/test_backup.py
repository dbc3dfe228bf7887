"""The backup service, and the CinderBackupBackend that gives it a target."""

import json

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from tests.cinder.harness import BACKUP_BACKEND, CINDER, Harness, cephx_key, copies, deployed
from tests.crashpoints import every_crash_point

from moorage.cinder.scripts.patches.size_guards import open_without_truncating
from moorage.cinder.workload import health
from moorage.core.secret_data import secret_data
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY, SECRET
from moorage.render.ini import read_ini

EXPORT = {"server": "vault.example.com", "path": "/backups", "mountOptions": "nfsvers=4.1,soft,port=2050"}
POOL = {
    "pool": "backups",
    "user": "backup",
    "monitors": ["mon"],
    "networks": ["10.9.0.0/16"],
    "keySecretRef": {"name": "ceph-backup"},
}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        yield opened


async def add_target(harness, name, type_="NFS", **spec):
    block = {"nfs": EXPORT} if type_ == "NFS" else {"rbd": POOL}
    spec = {"cinderRef": {"name": "cinder"}, "type": type_, **block, **spec}
    await harness.client.create(BACKUP_BACKEND, {"metadata": harness.key(name)._asdict(), "spec": spec})


async def backup_pod(harness):
    """The pod's spec, and the data of the Secret that it mounts."""
    pod = (await harness.get(DEPLOYMENT, "cinder-backup"))["spec"]["template"]["spec"]
    name = next(volume["secret"]["secretName"] for volume in pod["volumes"] if volume["name"] == "backup")
    return pod, secret_data(await harness.get(SECRET, name))


async def options(harness):
    return read_ini((await backup_pod(harness))[1]["backup.conf"].decode())["DEFAULT"]


async def reason(harness, name, type_):
    return (await harness.condition(BACKUP_BACKEND, name, type_))[1]


async def test_an_nfs_target_is_mounted_beside_the_exports_of_the_backends(harness):
    await harness.edit(CINDER, "cinder", networkPolicy={"ingress": [{"namespaceSelector": {}}]})
    await harness.attach("nfs-a")
    await add_target(harness, "vault", compression="zstd", extraOptions={"backup_share": "x:/y", "backup_workers": "1"})
    await harness.drive()
    pod, files = await backup_pod(harness)
    assert (await options(harness)).items() >= {
        "backup_share": "vault.example.com:/backups",
        "backup_compression_algorithm": "zstd",
        "backup_file_size": "52428800",
        "backup_workers": "1",
    }.items()
    assert list(json.loads(files["exports.json"])) == ["nfs.example.com:/volumes"]
    privileged = [item for item in pod["initContainers"] if item["securityContext"].get("privileged")]
    assert [item["name"] for item in privileged] == ["mount"]
    assert {"--list", "vault.example.com:/backups"} <= set(privileged[0]["command"])
    assert 2050 in {
        item["port"] for item in (await harness.get(NETWORK_POLICY, "cinder"))["spec"]["egress"][1]["ports"]
    }
    assert await reason(harness, "vault", "Ready") == "AllReady"


async def test_a_ceph_target_waits_for_its_key_and_needs_no_privileges(harness):
    await add_target(harness, "pool", "RBD")
    await harness.drive()
    assert await reason(harness, "pool", "CredentialsReady") == "WaitingForCredentials"
    assert "spec.rbd.keySecretRef" in (await harness.condition(BACKUP_BACKEND, "pool", "Ready"))[2]
    await harness.store_key(cephx_key(1), "ceph-backup")
    await harness.drive()
    assert await reason(harness, "pool", "Ready") == "AllReady"
    assert "privileged" not in str((await backup_pod(harness))[0])


async def test_a_target_on_the_export_of_a_backend_gets_a_warning(harness):
    await harness.attach("nfs-a")
    await add_target(harness, "vault", nfs={"server": "NFS.example.com", "path": "/volumes/"})
    await harness.drive()
    assert "SharedBackendStorage" in harness.reasons("CinderBackupBackend")


async def test_a_target_without_a_cinder_waits_for_it(harness):
    await add_target(harness, "early", cinderRef={"name": "later"})
    await harness.drive()
    assert await reason(harness, "early", "CredentialsReady") == "WaitingForParent"


async def test_a_second_target_does_not_displace_the_one_in_use(harness):
    await harness.store_key(cephx_key(1), "ceph-backup")
    await harness.edit(CINDER, "cinder", backup={"enabled": True, "ceph": POOL})
    await add_target(harness, "first")
    await add_target(harness, "second", "RBD")
    await harness.drive()
    assert "backup_ceph_pool" in await options(harness)
    assert await reason(harness, "first", "ConfigProjected") == "MultipleBackupBackends"

    await harness.edit(CINDER, "cinder", backup={"enabled": False})
    await harness.drive()
    assert "backup_share" in await options(harness)
    assert await reason(harness, "first", "Ready") == "AllReady"
    assert "MultipleBackupBackends" in (await harness.condition(BACKUP_BACKEND, "second", "Ready"))[2]


async def test_switching_from_the_block_to_a_resource_keeps_the_pool(harness):
    await harness.store_key(cephx_key(1), "ceph-backup")
    await harness.edit(CINDER, "cinder", backup={"enabled": True, "ceph": POOL})
    await add_target(harness, "pool", "RBD")
    await harness.drive()
    before = (await backup_pod(harness))[1]
    await harness.edit(CINDER, "cinder", backup={"enabled": False})
    await harness.drive()
    assert (await backup_pod(harness))[1] == before


async def test_an_unreadable_option_leaves_the_running_service_alone(harness):
    await add_target(harness, "vault")
    await harness.drive()
    before = await backup_pod(harness)
    await harness.edit(BACKUP_BACKEND, "vault", extraOptions={"backup_mount_attempts": "often"})
    await harness.drive()
    assert await backup_pod(harness) == before
    assert (await harness.condition(CINDER, "cinder", "BackupReady"))[1] == "ConfigError"
    assert "spec.extraOptions[backup_mount_attempts]" in (await harness.condition(BACKUP_BACKEND, "vault", "Ready"))[2]


async def test_deleting_the_target_stops_the_service(harness):
    await add_target(harness, "vault")
    await harness.drive()
    await harness.client.delete(BACKUP_BACKEND, harness.key("vault"))
    await harness.drive()
    assert await harness.names(DEPLOYMENT, "cinder-backup") == await harness.names(SECRET, "cinder-backup") == []
    assert "backupTarget" not in (await harness.get(CINDER, "cinder"))["status"]


@pytest.mark.parametrize(
    ("diagnosis", "expected"),
    [
        ({}, "BackupReady"),
        ({"reason": "ExportNotWritable", "message": "read-only"}, "ExportNotWritable"),
        ({"unmounted": "nfs.example.com:/volumes: access denied"}, "MountRefused"),
    ],
)
async def test_the_monitors_diagnosis_reaches_both_statuses(harness, monkeypatch, diagnosis, expected):
    async def status(_request):
        return web.json_response({"host": "cinder", **diagnosis})

    app = web.Application()
    app.router.add_get("/status", status)
    await add_target(harness, "vault")
    await harness.drive()
    async with TestServer(app) as monitor:
        monkeypatch.setattr(health, "MONITOR_PORT", monitor.port)
        running = {"phase": "Running", "podIP": "127.0.0.1"}
        await harness.add_pod("backup", await harness.get(DEPLOYMENT, "cinder-backup"), running)
        await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "BackupReady"))[1] == expected
    assert await reason(harness, "vault", "ServiceUp") == ("BackupServiceDown" if diagnosis else "ServiceUp")


def test_a_restore_keeps_the_size_of_the_file(tmp_path):
    volume = tmp_path / "volume"
    volume.write_bytes(b"12345678")
    with open_without_truncating(str(volume), "wb") as file:
        file.write(b"ab")
    assert volume.read_bytes() == b"ab345678"


async def about_to_replace_the_target(harness):
    await add_target(harness, "vault")
    await harness.store_key(cephx_key(1), "ceph-backup")
    await harness.drive()
    await harness.client.delete(BACKUP_BACKEND, harness.key("vault"))
    await add_target(harness, "pool", "RBD")


@pytest.mark.slow
async def test_a_crash_while_the_target_is_replaced_converges(tmp_path):
    assert await every_crash_point(copies(tmp_path, about_to_replace_the_target), Harness.drive, Harness.state) >= 4


async def test_services_get_settings_that_fit_their_memory(harness):
    await harness.attach("nfs-a")
    await add_target(harness, "vault")
    await harness.drive()
    assert (await options(harness))["backup_max_operations"] == "3"
    assert "MemoryLimitTooLow" not in harness.reasons()

    [container] = (await harness.get(DEPLOYMENT, "cinder-backup"))["spec"]["template"]["spec"]["containers"]
    assert "MALLOC_MMAP_THRESHOLD_" in [variable["name"] for variable in container["env"]]

    small = {"deployment": {"resources": {"limits": {"memory": "300Mi"}}}}
    await harness.edit(CINDER, "cinder", backup=small, volume=small)
    await harness.drive()

    [container] = (await harness.get(DEPLOYMENT, "cinder-volume-nfs-a"))["spec"]["template"]["spec"]["containers"]
    assert {"name": "MOORAGE_MAX_CONVERSIONS", "value": "1"} in container["env"]
    assert (await options(harness))["backup_max_operations"] == "1"
    assert "MemoryLimitTooLow" in harness.reasons()
