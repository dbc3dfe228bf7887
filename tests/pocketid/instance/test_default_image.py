"""A change of the operator's default image never migrates an instance's data."""

import pytest

from moorage.kube.client import PatchType
from moorage.kube.resources import DEPLOYMENTS

from .harness import Harness

RUNNING, NEWER = "pocket-id:v2.16.0", "pocket-id:v2.19.3"


@pytest.fixture(autouse=True)
async def running_on_the_default(env: Harness, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", RUNNING)
    await env.create(image=None)
    await env.drive()


async def reconciled(env):
    await env.drive()
    return *await env.ready_status(), (await env.workload())["spec"]["template"]["spec"]["containers"][0]["image"]


async def test_newer_default_waits_for_spec_image(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", NEWER)
    status, message, image = await reconciled(env)
    assert (status, image, env.starts) == ("True/Ready", RUNNING, 1)
    assert message.endswith(f"set spec.image to {NEWER}")
    await env.edit(image=NEWER)
    status, message, image = await reconciled(env)
    assert (status, image) == ("True/Ready", NEWER)
    assert "spec.image" not in message


async def test_patch_release_is_rolled_out(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", "mirror/pocket-id:v2.16.1")
    status, _, image = await reconciled(env)
    assert (status, image) == ("True/Ready", "mirror/pocket-id:v2.16.1")


async def test_deleted_workload_is_not_recreated_on_a_newer_default(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", NEWER)
    await env.client.delete(DEPLOYMENTS, env.key)
    await env.drive()
    assert (await env.ready_status())[0] == "False/ChangeHeldBack"
    assert await env.get(DEPLOYMENTS, env.key.name) is None
    await env.edit(image=RUNNING)
    assert (await reconciled(env))[0] == "True/Ready"


async def test_unrelated_image_is_not_accepted(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", NEWER)
    patch = {"spec": {"template": {"spec": {"containers": [{"name": "pocket-id", "image": "other:1"}]}}}}
    await env.client.patch(DEPLOYMENTS, env.key, patch, type=PatchType.STRATEGIC)
    assert (await reconciled(env))[0] == "False/ChangeHeldBack"


async def test_older_default_asks_for_the_running_image(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", "pocket-id:v2.14.0")
    status, message, image = await reconciled(env)
    assert (status, image) == ("False/DowngradeRefused", RUNNING)
    assert message.endswith(f"set spec.image to {RUNNING}")


async def test_field_that_the_kept_image_would_ignore_is_refused(env, monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", NEWER)
    await env.edit(outboundAllowedHosts={"scim": ["none"]})

    status, message, image = await reconciled(env)

    assert (status, image, env.starts) == ("False/UnsupportedVersion", RUNNING, 1)
    assert message.startswith("spec.outboundAllowedHosts")


async def test_tag_of_an_unsupported_major_version_is_not_rolled_out(env):
    await env.edit(image="pocket-id:v4")

    status, _, image = await reconciled(env)

    assert (status, image) == ("False/UnsupportedVersion", RUNNING)
