"""A Keystone's controller delivers only what the backend's controller has approved."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import NAMESPACE

from moorage.core.meta import Key
from moorage.keystone.backend.controller import CONTROLLER as BACKEND
from moorage.keystone.external.controller import CONTROLLER as EXTERNAL
from moorage.keystone.service.controller import build_controller

pytestmark = pytest.mark.slow

UNTESTED = "an-untested-secret"
LEAVER = {"users": {"filter": "(!(uid=leaver))"}}
TWO_CLIENTS = {"oauth2JWT": {"enabled": True, "audiences": ["keystone"], "clientIDs": ["cli", "leaver"]}}
ONE_CLIENT = {"oauth2JWT": {"clientIDs": ["cli"]}}


@pytest.fixture(params=[False, True], ids=["deployed", "external"])
async def env(request, tmp_path):
    spec = {"domainConfig": "Files"} if request.param else {}
    async with open_cloud(tmp_path, is_external=request.param, **spec) as cloud:
        yield cloud


async def deliver(env):
    """Run the Keystone's controller alone, and return the files in effect."""
    await env.settle(only=EXTERNAL if env.is_external else build_controller())
    return await env.served_files()


async def approve(env):
    """Let an edit pass its tests, including a Job, without delivering it."""
    await env.settle(only=BACKEND)
    if await awaits_job(env):
        await deliver(env)
    await env.settle(only=BACKEND)


async def awaits_job(env):
    return "revision" not in (await env.get("corp"))["status"]["approved"]


async def set_status(env, **status):
    await env.client.patch(BACKEND.kind.resource, Key(NAMESPACE, "corp"), {"status": status}, subresource="status")


async def attach(env, kind):
    await env.attach("corp", kind.upper(), **(TWO_CLIENTS if kind == "oidc" else {}))
    await env.settle()

    files = await env.served_files()
    assert any("corp" in name for name in files)
    return files


async def change_secret(env, kind):
    await (env.secret("bind", password=UNTESTED) if kind == "ldap" else env.secret("client", clientSecret=UNTESTED))


@pytest.mark.parametrize(("kind", "edit"), [("ldap", LEAVER), ("oidc", ONE_CLIENT)])
async def test_an_edit_waits_for_its_approval(env, kind, edit):
    before = await attach(env, kind)

    await env.edit("corp", **{kind: edit})
    assert await deliver(env) == before

    await approve(env)
    assert await deliver(env) != before


@pytest.mark.parametrize(("kind", "edit"), [("ldap", LEAVER), ("oidc", ONE_CLIENT)])
async def test_an_approval_covers_no_later_secret(env, kind, edit):
    await attach(env, kind)
    await env.edit("corp", **{kind: edit})
    await approve(env)

    await change_secret(env, kind)
    assert UNTESTED.encode() not in b"".join((await deliver(env)).values())


@pytest.mark.parametrize("kind", ["ldap", "oidc"])
async def test_a_lost_approval_keeps_the_files_in_effect(env, kind):
    before = await attach(env, kind)

    await set_status(env, approved=None)
    await change_secret(env, kind)
    assert await deliver(env) == before


@pytest.mark.parametrize(("kind", "edit"), [("ldap", LEAVER), ("oidc", ONE_CLIENT)])
async def test_a_removal_stays_before_it_is_recorded_as_in_effect(env, kind, edit):
    await attach(env, kind)
    await env.edit("corp", **{kind: edit})
    await approve(env)
    after = await deliver(env)

    await change_secret(env, kind)
    assert await deliver(env) == after


async def test_a_restored_approval_does_not_undo_a_later_removal(env):
    await attach(env, "ldap")
    status = (await env.get("corp"))["status"]
    await env.edit("corp", ldap=LEAVER)
    await env.settle()
    after = await env.served_files()
    assert b"leaver" in after["keystone.corp.conf"]

    await set_status(env, accepted=None, approved=None)
    await set_status(env, accepted=status["accepted"], approved=status["approved"])
    assert await deliver(env) == after
