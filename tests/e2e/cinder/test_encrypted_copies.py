"""An encrypted volume is larger than its record. Copy one in every way on a real Cinder, and compare every byte."""

import asyncio

import pytest
from tests.e2e.cinder.backup_model.client import Client
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT
from tests.e2e.cinder.deployment import CINDER, FIXED_KEY, LUKS, NFS_SERVER, deployed, session
from tests.e2e.cinder.volume_data import Volumes, backup_target
from tests.e2e.cloud import holds

from moorage.cinder.types.backup_backend import KIND

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
BACKENDS = ("fast", "slow", "nfs-a", "nfs-b")


@pytest.fixture(scope="module", params=[DEFAULT, CURRENT], ids=str)
def volumes(request, tmp_path_factory):
    async def attach(found):
        async with session(found.deployment) as api:
            await found.attach(api, *BACKENDS)
            await api.until(CINDER, "cinder", holds("Ready"))

    spec = {"extraConfig": FIXED_KEY, "volume": {"migrateTo": ["NFS", "RBD"]}}
    with deployed(tmp_path_factory.mktemp("cinder"), pair=request.param, **spec) as running:
        running.openstack("quota", "set", "--volumes", "100", "admin")  # the tests keep their volumes
        asyncio.run(attach(Volumes(running)))

        for name in BACKENDS:
            # Types that differ in more than the backend make Cinder copy the data itself.
            running.openstack("volume", "type", "set", *LUKS, "--property", f"site:tier={name}", name)
        yield Volumes(running)


def create(volumes, name, backend):
    volumes.deployment.openstack("volume", "create", "--size", "1", "--type", backend, name)
    volumes.deployment.openstack.wait("volume", "show", name)

    volumes.write_end(name, name)
    return volumes.digest(name)


@pytest.mark.parametrize(("source", "destination"), [("fast", "slow"), ("nfs-a", "nfs-b")])
def test_move_keeps_the_last_block(volumes, source, destination):
    name = f"moved-{source}"
    data = create(volumes, name, source)

    assert (volumes.move(name, destination), volumes.digest(name)) == (destination, data)


@pytest.mark.parametrize(("source", "destination"), [("fast", "nfs-a"), ("nfs-a", "fast")])
def test_move_to_another_format_is_refused(volumes, source, destination):
    name = f"refused-{source}"
    data = create(volumes, name, source)

    assert (volumes.move(name, destination), volumes.digest(name)) == (source, data)


def test_clone_and_snapshot_keep_the_last_block(volumes):
    openstack = volumes.deployment.openstack
    data = create(volumes, "original", "fast")
    openstack("volume", "snapshot", "create", "--volume", "original", "original")
    openstack.wait("volume", "snapshot", "show", "original")

    for option in ("source", "snapshot"):
        openstack("volume", "create", f"--{option}", "original", f"from-{option}")
        openstack.wait("volume", "show", f"from-{option}")
        assert volumes.digest(f"from-{option}") == data


def test_backup_of_a_snapshot_keeps_the_last_block(volumes):
    openstack = volumes.deployment.openstack
    data = create(volumes, "frozen", "fast")
    openstack("volume", "snapshot", "create", "--volume", "frozen", "frozen")
    openstack.wait("volume", "snapshot", "show", "frozen")

    openstack("volume", "backup", "create", "--snapshot", "frozen", "--name", "frozen", "frozen")
    openstack.wait("volume", "backup", "show", "frozen", limit=300)

    assert volumes.restore("frozen", "thawed", "fast") == data


def test_audit_tells_a_header_from_an_outdated_size(volumes):
    openstack = volumes.deployment.openstack
    create(volumes, "healthy", "fast")
    create(volumes, "grown", "fast")
    image = f"volume-{openstack.json('volume', 'show', 'grown')['id']}"
    volumes.deployment.ceph.run("rbd", "resize", "--size", "2G", f"fast/{image}")

    _, report = openstack.moorage("audit", "--compare-storage")

    [larger] = [item for item in report["findings"] if item["severity"] == "dangerous"]
    assert larger["id"] == "image-larger"
    assert image in larger["object"]
    assert volumes.move("grown", "slow") == "fast"


@pytest.mark.parametrize("target", ["RBD", "NFS"])
async def test_restore_keeps_the_last_block(volumes, target):
    deployment = volumes.deployment
    if target == "NFS":
        async with session(deployment) as api:
            await api.client.patch(CINDER, api.key("cinder"), {"spec": {"backup": {"enabled": False}}})
            await api.apply([backup_target("vault", "NFS", {"server": NFS_SERVER, "path": "/backups"})])
            if Client(deployment, "admin").list("backup"):  # those on Ceph
                await api.force(KIND.resource, "vault", "StrandsData")
            await api.until(KIND.resource, "vault", holds("Ready"))

    data = create(volumes, target, "fast")
    volumes.back_up(target, target)

    # An unmodified Cinder leaves no room for the header in a volume that it extends or fills from an image.
    image = f"fast/volume-{deployment.openstack.json('volume', 'show', target)['id']}"
    deployment.ceph.run("rbd", "resize", "--allow-shrink", "--size", "1G", image)

    assert volumes.restore(target, f"new-{target}", "fast") == data
    assert volumes.restore(target, target) == data

    file = f"file-{target}"
    data = create(volumes, file, "nfs-a")
    volumes.back_up(file, file)
    volumes.restore(file, f"new-{file}", "nfs-a")

    # A restore from Ceph pads a qcow2 file with zeros.
    assert volumes.digest(f"new-{file}", length=data[0])[1] == data[1]
