"""A Cinder 28 that Moorage 0.8.0 deployed is upgraded, with and without the line that `lint` lists."""

import asyncio

import pytest
from tests.e2e.cinder.deployment import BACKEND, CINDER, deployed, release_in, restart, session
from tests.e2e.cinder.other_images import NAME, PREVIOUS, variant
from tests.e2e.cinder.volume_api import reaches, volume_api
from tests.e2e.cinder.volume_data import Volumes
from tests.e2e.cloud import holds

from moorage.demo.openstack import log_in_as_admin
from moorage.kube.resources import DEPLOYMENTS

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]
REVISION = "deployment.kubernetes.io/revision"
PROJECT = {"project": {"name": "admin", "domain": {"id": "default"}}}


def policy(value):
    return {"oslo_policy": {"enforce_new_defaults": value}}


@pytest.fixture
def deployment(tmp_path, monkeypatch, has_line):
    variant(tmp_path, PREVIOUS)
    spec = {"openStackRelease": "2026.1", "image": {"repository": NAME, "tag": PREVIOUS}}
    if has_line:
        spec["extraConfig"] = policy("false")

    monkeypatch.setenv("PYTHONPATH", str(release_in(tmp_path, "0.8.0") / "src"))
    with deployed(tmp_path, "--image", f"{NAME}={tmp_path / PREVIOUS}", **spec) as running:
        monkeypatch.undo()
        yield running


async def as_role(api, role):
    admin = await log_in_as_admin(await api.url())
    user = await admin.create("user", name=role, password=role)
    project, role_id = await admin.find("projects", "name=admin"), await admin.find("roles", f"name={role}")
    await admin.call("PUT", f"/projects/{project}/users/{user}/roles/{role_id}")
    return await volume_api(api, (await api.login(role, role, domain="Default", scope=PROJECT)).token)


async def extend(call, volume, size):
    await call("POST", f"/volumes/{volume}/action", {"os-extend": {"new_size": size}})
    await reaches(call, volume, status="available", size=size)


@pytest.mark.parametrize("has_line", [False, True], ids=["without-the-line", "with-the-line"])
async def test_old_policy_stays_until_the_manifest_ends_it(deployment, has_line):
    async with session(deployment) as api:
        await Volumes(deployment).attach(api, "nfs-a")
        reader, member = [await as_role(api, role) for role in ("reader", "member")]
        volume = (await reader("POST", "/volumes", {"volume": {"size": 1}}))["volume"]["id"]
        await reaches(reader, volume, status="available")
        rollouts = await api.rollouts("cinder")

    await asyncio.to_thread(restart, deployment.machine)

    async with session(deployment) as api:
        await api.until(DEPLOYMENTS, "cinder", lambda obj: int(obj["metadata"]["annotations"][REVISION]) > rollouts)
        await api.until(
            CINDER, "cinder", holds("ExtraConfigHealthy", *(("True",) if has_line else ("False", "OldPolicy")))
        )
        await api.until(CINDER, "cinder", holds("Ready"))
        await api.up("nfs-a")
        await extend(reader, volume, 2)

        # Without its line, a Cinder that has stated a policy gets the default of a new one.
        await api.client.patch(
            CINDER, api.key("cinder"), {"spec": {"extraConfig": None if has_line else policy("true")}}
        )
        await api.until(CINDER, "cinder", holds("Ready"))
        await api.up("nfs-a")

        await reader("GET", f"/volumes/{volume}")
        await reader("DELETE", f"/volumes/{volume}", status=(403,))
        await extend(member, volume, 3)

        await api.client.patch(BACKEND, api.key("nfs-a"), {"spec": {"nfs": {"path": "/b"}}})
        await api.held(BACKEND, "nfs-a", "StrandsData")
