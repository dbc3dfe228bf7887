"""A machine of 0.5.0, whose images all use Debian 12, upgrades, and then takes the example's newer servers."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest
import yaml
from tests.e2e.cinder import deployment
from tests.e2e.cinder.deployment import CINDER, EXAMPLES, deployed, release_in, restart, session
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import KEYSTONE, holds

from moorage.app.machine.run import IMAGES
from moorage.kube import resources
from moorage.node.images.store import ImageStore, default_cache, find_recipe
from moorage.runtime.projection import rolled_out

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]


@pytest.fixture
def volumes(tmp_path, monkeypatch):
    release = release_in(tmp_path, "0.5.0")
    monkeypatch.setenv("PYTHONPATH", str(release / "src"))
    monkeypatch.setattr(deployment, "EXAMPLES", release / "examples")
    with deployed(tmp_path) as running:
        monkeypatch.undo()
        yield Volumes(running)


def mount_tables(pid):
    with suppress(OSError):  # a Job's process has exited
        yield Path(f"/proc/{pid}/mountinfo").read_text()
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            yield from mount_tables(child)


def runs_on(machine, reference):
    folder = find_recipe(IMAGES, reference).folder_name
    supervisors = machine.pods()
    return any(folder in mounts for pid in supervisors for mounts in mount_tables(pid))


async def assert_intact(api, volumes, token, digest, clone):
    await api.until(KEYSTONE, "keystone", holds("Ready"))
    await api.until(CINDER, "cinder", holds("Ready"))
    await api.up("fast")
    assert await api.validates(token)

    volumes.deployment.openstack("volume", "create", "--source", "data", clone)
    volumes.deployment.openstack.wait("volume", "show", clone, limit=120)
    assert volumes.digest("data") == volumes.digest(clone) == digest


async def test_tokens_and_volumes_survive(volumes):
    machine = volumes.deployment.machine
    async with session(volumes.deployment) as api:
        await volumes.attach(api, "fast")
        digest = volumes.create("data", "fast")
        token = (await api.administrator()).token
    assert not runs_on(machine, "moorage/keystone")

    store = ImageStore(IMAGES, default_cache(), print)
    for name in ("keystone", "cinder", "mariadb"):
        await store.prepare(f"moorage/{name}")
    await asyncio.to_thread(restart, machine)

    async with session(volumes.deployment) as api:
        await assert_intact(api, volumes, token, digest, "upgraded")
        assert runs_on(machine, "moorage/keystone")
        assert (await api.sql())("SELECT VERSION()").startswith("10.11.")

        for file in ("20-database.yaml", "21-broker.yaml"):
            await api.apply(list(yaml.safe_load_all((EXAMPLES / "cinder" / file).read_text())))
        for name in ("mariadb", "rabbitmq"):
            await api.until(resources.DEPLOYMENTS, name, rolled_out)

        await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"image": {"tag": "30.0.0-trixie"}}})
        await api.until(KEYSTONE, "keystone", lambda obj: obj["status"]["installedRelease"] == "30.0.0-trixie")

    await asyncio.to_thread(restart, machine)
    async with session(volumes.deployment) as api:
        await assert_intact(api, volumes, token, digest, "on-newer-servers")
        assert (await api.sql())("SELECT VERSION()").startswith("11.8.")
        assert runs_on(machine, "moorage/keystone:30.0.0-trixie")
