"""Edit, interrupt, repair, drain and clean up a real Cinder, with the commands of the maintenance guide."""

import asyncio
import json

import pytest
from tests.docs.commands import blocks
from tests.e2e.cinder.administrator import printed_repair, shell, start_slow_move, throttle
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, session
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import holds
from tests.real.process import poll

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
GUIDE = "docs/guides/cinder-maintenance.md"
WAITING = holds("ConfigProjected", "False", "WaitingForMoves")


@pytest.fixture(scope="module")
def volumes(tmp_path_factory):
    async def attach(found):
        async with session(found.deployment) as api:
            settings = {"migrateTo": ["NFS", "RBD"], "deployment": {"terminationGracePeriodSeconds": 10}}
            spec = {"volume": settings, "backup": {"enabled": False}}
            await api.client.patch(CINDER, api.key("cinder"), {"spec": spec})
            await found.attach(api, "fast", "slow", "nfs-a", "rbd-a")

    with deployed(tmp_path_factory.mktemp("cinder")) as running:
        asyncio.run(attach(Volumes(running)))
        yield Volumes(running)


@pytest.fixture
async def api(volumes):
    async with session(volumes.deployment) as opened:
        yield opened


def files(volumes):
    return {file.name for file in volumes.deployment.export("a").glob("volume-*")}


async def edit(api, name, percentage):
    """Make an edit that restarts the backend, and return its previous Secret."""
    spec = {"extraOptions": {"reserved_percentage": str(percentage)}}
    backend = await api.client.patch(BACKEND, api.key(name), {"spec": spec})
    return backend["status"]["volumeService"]["projectionSecret"]


def stuck_moves(volumes):
    audit = shell(volumes, "moorage cinder audit --stuck-after 1s -o json", check=False)
    assert audit.stdout, audit.stderr
    return json.dumps([item for item in json.loads(audit.stdout)["findings"] if item["id"] == "volume-move-stuck"])


async def test_edits_of_source_and_destination_wait_for_a_move(volumes, api):
    data = volumes.create("moving", "fast")
    known = files(volumes)
    id = start_slow_move(volumes, "moving", "nfs-a", 30_000_000)
    poll(lambda: files(volumes) - known, what="the copy exists", limit=40)

    secrets = {name: await edit(api, name, 1) for name in ("fast", "nfs-a")}
    for name in secrets:
        await api.until(BACKEND, name, WAITING, limit=20)

    for name, secret in secrets.items():
        await api.restarted(name, secret)
    moved = volumes.deployment.openstack.json("volume", "show", id)
    assert (moved["status"], moved["type"], volumes.digest(id)) == ("available", "nfs-a", data)
    poll(lambda: f"volume-{id}" not in volumes.deployment.ceph.images("fast"), what="the source is deleted", limit=30)


async def test_interrupted_moves_delay_nothing_and_are_repaired(volumes, api):
    ceph = volumes.deployment.ceph
    data = [volumes.create(name, "fast") for name in ("by-ceph", "by-cinder")]
    known = files(volumes)
    by_cinder = start_slow_move(volumes, "by-cinder", "nfs-a", 2_000_000)
    by_ceph = start_slow_move(volumes, "by-ceph", "slow", 20_000)
    poll(lambda: files(volumes) - known and f"volume-{by_ceph}" in ceph.images("slow"), what="both copy", limit=40)
    [copy] = files(volumes) - known

    secret = await edit(api, "fast", 2)
    await api.until(BACKEND, "fast", WAITING, limit=20)
    shell(volumes, "moorage force-rollout CinderBackend fast -n openstack")
    await api.restarted("fast", secret)

    secrets = {name: await edit(api, name, 3) for name in ("fast", "nfs-a")}
    for name, secret in secrets.items():
        await api.until(BACKEND, name, holds("ConfigProjected"), limit=20)
        await api.restarted(name, secret)

    stuck = stuck_moves(volumes)
    assert by_ceph in stuck
    assert by_cinder in stuck

    for id in (by_ceph, by_cinder):
        shell(volumes, printed_repair(volumes, "volume-move-stuck", id)["command"])
    poll(lambda: copy not in files(volumes), what="the copy is deleted", limit=30)

    for id, digest in zip((by_ceph, by_cinder), data, strict=True):
        throttle(volumes, id, 0)
        assert (volumes.move(id, "slow"), volumes.digest(id)) == ("slow", digest)
    assert stuck_moves(volumes) == "[]"


async def test_backend_is_drained_and_detached(volumes, api):
    openstack = volumes.deployment.openstack
    openstack("volume", "service", "set", "--disable", "cinder@rbd-a", "cinder-volume")
    openstack("volume", "create", "--size", "1", "--type", "rbd-a", "refused")
    openstack.wait("volume", "show", "refused", status="error", limit=20)

    openstack("volume", "service", "set", "--enable", "cinder@rbd-a", "cinder-volume")
    data = volumes.create("drained", "rbd-a")

    [listed] = shell(volumes, blocks(GUIDE, "1. Drain it")[0]).stdout.splitlines()
    assert volumes.move(listed.split()[0], "slow") == "slow"
    await api.until(BACKEND, "rbd-a", lambda obj: obj["status"]["volumeService"].get("volumes") == 0, limit=60)

    deleted = shell(volumes, blocks(GUIDE, "2. Delete it")[0])
    assert "has no volumes" in deleted.stderr
    assert "cinder@rbd-a" not in deleted.stdout
    assert (volumes.digest("drained"), volumes.deployment.ceph.images("rbd-a")) == (data, [])


def test_deleting_a_source_and_its_clone_frees_both(volumes):
    openstack = volumes.deployment.openstack
    source = openstack.json("volume", "create", "--size", "1", "--type", "slow", "source")["id"]
    openstack.wait("volume", "show", source)
    openstack("volume", "create", "--source", source, "clone")
    openstack.wait("volume", "show", "clone")

    openstack("volume", "delete", source, "clone")
    poll(lambda: source not in str(volumes.deployment.ceph.images("slow")), what="the source is freed", limit=30)


def test_guide_empties_the_trash_only_without_clones(volumes):
    ceph = volumes.deployment.ceph
    [remove] = blocks(GUIDE, "Empty Ceph's trash", "shell")
    snapshot = "slow/volume-old.deleted@volume-new.clone_snap"
    ceph.run("rbd", "create", "--size", "4M", "slow/volume-old.deleted")
    ceph.run("rbd", "snap", "create", snapshot)
    ceph.run("rbd", "snap", "protect", snapshot)
    ceph.run("rbd", "clone", snapshot, "slow/volume-new")
    ceph.run("rbd", "trash", "mv", "slow/volume-old.deleted")
    [id] = [line.split()[0] for line in ceph.run("rbd", "trash", "ls", "slow").splitlines() if "volume-old" in line]

    assert shell(volumes, remove, check=False, POOL="slow", ID=id).returncode != 0
    assert id in ceph.run("rbd", "trash", "ls", "slow")

    ceph.run("rbd", "rm", "slow/volume-new")
    shell(volumes, remove, POOL="slow", ID=id)
    assert id not in ceph.run("rbd", "trash", "ls", "slow")


async def test_mistyped_pool_is_held_and_reverted_without_a_warning(volumes, api):
    def set_pool(name):
        patch = json.dumps({"spec": {"rbd": {"pool": name}}})
        return shell(volumes, 'moorage patch CinderBackend slow -n openstack -p "$PATCH"', PATCH=patch).stderr

    pods = await api.volume_pods("slow")
    assert "spec.rbd.pool" in set_pool("typo")
    await api.until(BACKEND, "slow", holds("ConfigProjected", "False", "StorageHeldBack"), limit=60)

    assert "spec.rbd.pool" not in set_pool("slow")
    await api.until(BACKEND, "slow", holds("Ready"), limit=30)
    assert (await api.volume_pods("slow"), await api.events("VolumesStranded")) == (pods, [])


def test_catalog_has_the_legacy_type_too(volumes):
    catalog = volumes.deployment.openstack.json("catalog", "list")
    urls = {item["Type"]: {(at["interface"], at["url"]) for at in item["Endpoints"]} for item in catalog}
    assert urls["volumev3"] == urls["block-storage"]
