"""A deployed Keystone is asked for a user's groups when the probe expects logins to fail."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.stub_cloud import USER, fail_group_lookups

from moorage.keystone.backend.clients.ldap.probe import PENDING
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.openstack.identity.errors import ServerFailed


@pytest.fixture
async def env(tmp_path):
    async with open_cloud(tmp_path, is_external=False) as env:
        await env.attach("corp", "LDAP")
        yield env


@pytest.mark.parametrize("reason", ["ReferralsFollowed", "NestingNotSupported"])
async def test_ready_follows_keystones_lookup(env, monkeypatch, reason):
    env.probe = lambda _: ProbeResult("False", reason, "the fix", Impact.NO_GROUPS, user=USER)

    with monkeypatch.context() as patch:
        fail_group_lookups(patch, ServerFailed("GET", "500", 500))
        await env.settle()

    condition = await env.condition("ConfigProjected")
    assert condition["reason"] == "KeystoneCannotUseDirectory"
    assert "the fix" in condition["message"]
    assert (await env.condition("Ready"))["status"] == "False"

    await env.settle()
    assert await env.reason("Ready") == "AllReady"


async def test_failure_stands_while_the_probe_is_pending(env, monkeypatch):
    env.probe = lambda _: ProbeResult("False", "ReferralsFollowed", "the fix", Impact.NO_GROUPS, user=USER)
    fail_group_lookups(monkeypatch, ServerFailed("GET", "500", 500))
    await env.settle()

    env.probe = lambda _: PENDING
    await env.settle()

    assert await env.reason("ConfigProjected") == "KeystoneCannotUseDirectory"
