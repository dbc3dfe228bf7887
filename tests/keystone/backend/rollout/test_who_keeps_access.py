"""The controllers hold a mistake and report a removal of access. tests/e2e/access has the same on real servers."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.stub_cloud import BRANCH_USER

from moorage.core.edits import held_change_of

pytestmark = pytest.mark.slow


@pytest.fixture(params=["Job", "API"])
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=request.param == "API", domainConfig="API") as env:
        await env.attach("corp", "LDAP", users={"mailAttribute": "title"})
        await env.edit(extraOptions={"query_scope": "sub"})
        await env.settle()
        yield env


async def hold_after(env, **spec):
    await env.edit(**spec)
    await env.settle()
    return held_change_of(await env.get())


def losses(env):
    return [event.message for event in env.events if event.reason == "AccessReduced"]


async def test_lost_line_is_held_until_its_default_is_stated(env):
    held = await hold_after(env, extraOptions=None)
    assert all(word in held.message for word in ("1 of 2", BRANCH_USER, "spec.extraOptions[query_scope]"))
    assert losses(env) == []

    assert await hold_after(env, extraOptions={"query_scope": "one"}) is None
    (loss,) = losses(env)
    assert BRANCH_USER in loss


async def test_harmless_omission_delays_no_removal(env):
    users = {"mailAttribute": None, "filter": f"(!(uid={BRANCH_USER}))"}

    assert await hold_after(env, ldap={"users": users}) is None
    assert len(losses(env)) == 1


@pytest.mark.parametrize("env", ["API"], indirect=True)
async def test_option_that_was_added_by_hand_is_removed_without_a_hold(env):
    await hold_after(env, extraOptions={"query_scope": "one"})
    await hold_after(env, extraOptions=None)
    domain = env.cloud.domain_id("corp")
    env.cloud.configs[domain]["ldap"]["query_scope"] = "sub"

    assert await hold_after(env) is None
    assert "query_scope" not in env.cloud.configs[domain]["ldap"]
