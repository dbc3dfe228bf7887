"""Volumes keep their checksums through a refused image, the upgrade from Cinder 28 to 29, and the way back."""

import asyncio
import json
import time

import pytest
from tests.e2e.cinder.deployment import CINDER, deployed, session
from tests.e2e.cinder.other_images import CURRENT, NAME, PREVIOUS, WITHOUT_CEPH, variant
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import holds

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.errors import MoorageError
from moorage.kube import resources
from moorage.openstack.releases import FORCE_TAG

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]
SERVICES = ("cinder", "cinder-scheduler", "cinder-volume-fast", "cinder-backup")


def release(tag):
    return {"openStackRelease": "2026.1" if tag == PREVIOUS else "2026.2", "image": {"repository": NAME, "tag": tag}}


@pytest.fixture
def volumes(tmp_path):
    arguments = []
    for tag in (PREVIOUS, WITHOUT_CEPH):
        variant(tmp_path, tag)
        arguments += ["--image", f"{NAME}={tmp_path / tag}"]

    with deployed(tmp_path, *arguments, **release(PREVIOUS)) as running:
        yield Volumes(running)


async def declare(api, tag, annotations=None):
    print(time.strftime("%X"), "declaring", tag, annotations or "")
    await api.client.patch(
        CINDER, api.key("cinder"), {"metadata": {"annotations": annotations or {}}, "spec": release(tag)}
    )


async def held(api, cause):
    def has_cause(obj):
        return obj["status"].get("heldChange", {}).get("cause") == cause

    return held_change_of(await api.until(CINDER, "cinder", has_cause, 200))


async def rollouts(api):
    return {name: await api.rollouts(name) for name in SERVICES}


async def change_release(api, tag, annotations=None):
    """Return as soon as the status calls the change complete."""
    await declare(api, tag, annotations)
    await api.until(CINDER, "cinder", lambda obj: obj["status"].get("upgradePhase") == "Restarting")
    cinder = await api.until(CINDER, "cinder", lambda obj: "upgradePhase" not in obj["status"])

    assert holds("Ready")(cinder)
    for name in SERVICES:
        pod = (await api.client.get(resources.DEPLOYMENTS, api.key(name)))["spec"]["template"]["spec"]
        assert pod["containers"][0]["image"] == f"{NAME}:{tag}"


def assert_intact(volumes, digest, clone):
    """A clone shows that the running services can read the volume too."""
    volumes.deployment.openstack("volume", "create", "--source", "data", clone)
    volumes.deployment.openstack.wait("volume", "show", clone, limit=60)
    assert volumes.digest("data") == volumes.digest(clone) == digest


async def test_volumes_survive_a_refused_image_an_upgrade_and_the_way_back(volumes):
    async with session(volumes.deployment) as api:
        await volumes.attach(api, "fast")
        await api.until(CINDER, "cinder", holds("Ready"))
        digest = volumes.create("data", "fast")
        status, report = volumes.deployment.openstack.moorage("audit", "--compare-storage")
        assert (status, report["findings"], report["complete"]) == (0, [], True)

        before = await rollouts(api)
        sync = await api.client.get(resources.JOBS, api.key("cinder-db-sync"))

        await declare(api, WITHOUT_CEPH)
        refusal = await held(api, "TrialFailed")
        assert "driver cannot be loaded: No module named 'rados'" in refusal.message
        assert_intact(volumes, digest, "while-refused")

        await declare(api, PREVIOUS)
        await api.until(CINDER, "cinder", holds("Ready"), 60)
        assert await rollouts(api) == before
        assert await api.client.get(resources.JOBS, api.key("cinder-db-sync")) == sync

        await declare(api, WITHOUT_CEPH, {FORCE_ROLLOUT: refusal.revision})
        assert "backend fast" in (await held(api, "UpgradePaused")).message

        await declare(api, PREVIOUS)
        await api.until(CINDER, "cinder", holds("Ready"))
        assert_intact(volumes, digest, "reverted")
        for name in ("cinder", "cinder-backup"):
            assert await api.rollouts(name) == before[name]

        outages = await api.events("VolumeServiceDown")
        await change_release(api, CURRENT)
        assert_intact(volumes, digest, "upgraded")
        assert await api.events("UpgradeComplete") == ["release 2026.2 is installed"]

        with pytest.raises(MoorageError, match=f"{FORCE_TAG}={PREVIOUS}"):
            await declare(api, PREVIOUS)
        await change_release(api, PREVIOUS, {FORCE_TAG: PREVIOUS})
        assert_intact(volumes, digest, "downgraded")
        assert volumes.digest("upgraded") == digest
        assert await api.events("VolumeServiceDown") == outages

    machine = volumes.deployment.machine
    await asyncio.to_thread(machine.stop)
    exits = {
        path: json.loads(path.read_text()) for path in machine.data.glob("node/pods/*/containers/cinder-*/*/exit.json")
    }
    assert exits
    assert [path for path, ended in exits.items() if ended["exitCode"] == 137] == [], "the broker must stop last"
