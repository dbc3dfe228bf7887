"""Follow the guide from aes to aes256k keys, on Ceph 20 and a Cinder in use."""

import subprocess

import pytest
from tests.docs.commands import blocks, commands
from tests.docs.reader import Reader
from tests.e2e.cinder.ceph_releases import CURRENT, DEFAULT, NEWER_SERVER
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, session
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import condition, holds

from moorage.core.edits import held_change_of
from moorage.demo.runner import MOORAGE

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]
GUIDE = "docs/guides/cinder-maintenance.md"
NAMES = {"client.cinder": "client.rbd-a", "ceph-client-cinder": "ceph-rbd-a"}


@pytest.fixture
def deployment(tmp_path):
    with deployed(tmp_path, pair=NEWER_SERVER) as running:
        yield running


async def rotate_too_early(api, ceph):
    for user in ("early", "backup"):
        ceph.run("ceph", "auth", "rotate", f"client.{user}", "--key-type", "aes256k")
        await api.store_key(user, ceph.key(user))

    for kind, name, type_ in ((BACKEND, "early", "ServiceUp"), (CINDER, "cinder", "BackupReady")):

        def names_the_image(obj, type_=type_):
            _, reason, message = condition(obj, type_)
            return reason == "CephAuthenticationFailed" and "type aes256k" in message and CURRENT.tag in message

        await api.until(kind, name, names_the_image)


async def follow_guide(deployment):
    ceph = deployment.ceph
    reader = Reader(deployment.machine, deployment.folder, {"CEPH_CONF": str(ceph.conf)}, NAMES)
    await reader.run(f"export PATH={ceph.write_tools()}:$PATH")

    change_image, rotate, forbid_aes = blocks(GUIDE, "Change to aes256k keys", "shell")
    update = commands(GUIDE, "2. Update the Secret in place") + commands(GUIDE, "3. Wait for the new pod")
    for command in (change_image, rotate, *update, forbid_aes):
        await reader.run(command)


def test_demo_serves_a_volume_on_ceph_20():
    output = subprocess.check_output([*MOORAGE, "demo", "cinder", "--ceph", "20"], text=True)

    assert "allows only aes256k" in output
    assert "Ceph has its image" in output


async def test_backend_in_use_changes_to_aes256k(deployment):
    volumes = Volumes(deployment)
    async with session(deployment) as api:
        await volumes.attach(api, "rbd-a", "early")
        await api.until(CINDER, "cinder", holds("Ready"))
        data = volumes.create("kept", "rbd-a")
        volumes.back_up("kept", "before")

        await rotate_too_early(api, deployment.ceph)
        await follow_guide(deployment)
        await api.up("early")
        await api.until(CINDER, "cinder", holds("Ready"))

        assert deployment.ceph.key_types() == ["aes256k"]
        assert volumes.digest("kept") == data

        # An outdated manifest must not take the storage down.
        await api.client.patch(CINDER, api.key("cinder"), {"spec": {"image": {"tag": DEFAULT.tag}}})
        held = held_change_of(await api.until(CINDER, "cinder", held_change_of))
        assert held.cause == "TrialFailed"
        assert CURRENT.tag in held.message

        assert volumes.restore("before", "restored", "rbd-a") == data
