"""The controllers hold a mistake and apply a removal of access. tests/e2e/access has the same on real servers."""

from datetime import timedelta

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.stub_cloud import BRANCH_USER, USER, users_with

from moorage.core.edits import held_change_of
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.render.ini import read_ini

pytestmark = pytest.mark.slow
NO_BRANCH = {"users": {"filter": f"(!(uid={BRANCH_USER}))"}}
NO_FILTER = {"users": {"filter": None}}
TYPO = "ldap://127.0.0.1:1"
TESTED = ["Job", "API"]


@pytest.fixture(params=TESTED)
async def env(request, tmp_path):
    """The last edit has widened the scope, and is more than a day old."""
    delivery = "Files" if request.param == "Files" else "API"
    async with open_cloud(tmp_path, is_external=request.param != "Job", domainConfig=delivery) as env:
        env.delivery = request.param
        env.is_down = False
        env.cloud.unreachable = TYPO
        env.probe = lambda target: probe(env, target)

        await env.attach_groups("corp", None, users={"mailAttribute": "title"})
        await env.settle()
        await env.edit(extraOptions={"query_scope": "sub"})
        await env.settle()

        env.elapsed += timedelta(hours=25)
        env.events.clear()
        yield env


def probe(env, target):
    if env.is_down or TYPO in target.urls:
        return ProbeResult("False", "AddressUnreachable", "refused", connection_refused=True)
    if target.password.reveal() != env.cloud.bind_password:
        return ProbeResult("False", "BindFailed", "wrong password", Impact.REJECTED)
    if "(uid=nobody)" in target.query:
        return ProbeResult("False", "SearchFailed", "no users", Impact.NO_USERS)
    return ProbeResult("True", "DirectoryAnswers", "bind works", user=USER)


async def hold_after(env, **spec):
    await env.edit(**spec)
    await env.settle()
    return held_change_of(await env.get())


async def in_effect(env):
    if env.delivery == "API":
        return env.cloud.configs[env.cloud.domain_id("corp")]["ldap"]
    return read_ini((await env.served_files())["keystone.corp.conf"].decode())["ldap"]


def events(env, reason):
    return [*dict.fromkeys(event.message for event in env.events if event.reason == reason)]


async def test_lost_line_is_held_until_its_default_is_stated(env):
    held = await hold_after(env, extraOptions=None)
    assert all(word in held.message for word in ("1 of 2", BRANCH_USER, "spec.extraOptions[query_scope]"))
    assert events(env, "AccessReduced") == []

    assert await hold_after(env, extraOptions={"query_scope": "one"}) is None
    (loss,) = events(env, "AccessReduced")
    assert BRANCH_USER in loss


async def test_lost_filter_is_held_until_one_is_stated_that_admits_everyone(env):
    await hold_after(env, ldap=NO_BRANCH)

    held = await hold_after(env, ldap=NO_FILTER)
    assert all(word in held.message for word in ("gain", BRANCH_USER, "spec.ldap.users.filter"))
    assert users_with(await in_effect(env)) == [USER]
    assert events(env, "AccessWidened") == []

    assert await hold_after(env, ldap={"users": {"filter": "(objectClass=*)"}}) is None
    (gain,) = events(env, "AccessWidened")
    assert BRANCH_USER in gain


async def test_lost_filter_does_not_roll_out_during_an_outage(env):
    await hold_after(env, ldap=NO_BRANCH)
    env.is_down = env.cloud.directory_is_down = True

    assert await hold_after(env, ldap=NO_FILTER)
    assert users_with(await in_effect(env)) == [USER]


async def test_revert_of_a_widening_rolls_out(env):
    await hold_after(env, extraOptions={"query_scope": "one"})
    await hold_after(env, extraOptions=None)
    await hold_after(env, extraOptions={"query_scope": "sub"})
    env.events.clear()

    assert await hold_after(env, extraOptions=None) is None
    assert users_with(await in_effect(env)) == [USER]
    assert len(events(env, "AccessReduced")) == 1


async def test_harmless_omission_delays_no_removal(env):
    users = {"mailAttribute": None, **NO_BRANCH["users"]}

    assert await hold_after(env, ldap={"users": users}) is None
    assert len(events(env, "AccessReduced")) == 1


CAUSES = {
    "mistyped address": {"url": TYPO},
    "new IDs": {"users": {"idAttribute": "entryUUID", **NO_BRANCH["users"]}},
    "missing Secret": {"bindCredentialsSecretRef": {"name": "absent"}},
}


@pytest.mark.parametrize("env", [*TESTED, "Files"], indirect=True)
@pytest.mark.parametrize("mistake", CAUSES.values(), ids=CAUSES)
async def test_narrower_filter_does_not_wait_for_a_hold(env, mistake):
    before = await in_effect(env)

    held = await hold_after(env, ldap=NO_BRANCH | mistake)

    assert await in_effect(env) == before | {"user_filter": NO_BRANCH["users"]["filter"]}
    assert len(held.each) == 1
    assert (await env.get())["status"]["accepted"]["settings"]["ldap"]["users"]["filter"]
    assert len(events(env, "AccessReduced")) == (env.delivery != "Files")


@pytest.mark.parametrize("env", [*TESTED, "Files"], indirect=True)
async def test_narrower_filter_uses_the_running_password_where_it_can_be_read(env):
    before = await in_effect(env)
    name = (await env.get())["spec"]["ldap"]["bindCredentialsSecretRef"]["name"]
    await env.secret(name, username=before["user"], password="typo")

    assert await hold_after(env, ldap=NO_BRANCH)

    applied = {} if env.delivery == "API" else {"user_filter": NO_BRANCH["users"]["filter"]}
    assert await in_effect(env) == before | applied


@pytest.mark.parametrize("env", [*TESTED, "Files"], indirect=True)
@pytest.mark.parametrize("mistake", CAUSES.values(), ids=CAUSES)
async def test_narrower_filter_that_fails_its_test_stays_held(env, mistake):
    before = await in_effect(env)
    users = mistake.get("users", {}) | {"filter": "(uid=nobody)"}

    held = await hold_after(env, ldap=mistake | {"users": users})

    status = (await env.get())["status"]
    assert await in_effect(env) == before
    assert "filter" not in status["accepted"]["settings"]["ldap"]["users"]
    assert "RemovalRejected" in [item["cause"] for item in status["rejections"]]
    assert len(held.each) == 1


@pytest.mark.parametrize("env", [*TESTED, "Files"], indirect=True)
async def test_narrower_filter_of_a_held_edit_is_tested_once_an_outage_ends(env):
    before = await in_effect(env)
    env.is_down = env.cloud.directory_is_down = True
    await hold_after(env, ldap=CAUSES["new IDs"])
    assert await in_effect(env) == before

    env.is_down = env.cloud.directory_is_down = False
    await env.settle()
    assert users_with(await in_effect(env)) == [USER]


@pytest.mark.parametrize("env", ["API"], indirect=True)
async def test_option_that_was_added_by_hand_is_removed_without_a_hold(env):
    await hold_after(env, extraOptions={"query_scope": "one"})
    await hold_after(env, extraOptions=None)
    domain = env.cloud.domain_id("corp")
    env.cloud.configs[domain]["ldap"]["query_scope"] = "sub"

    assert await hold_after(env) is None
    assert "query_scope" not in env.cloud.configs[domain]["ldap"]
