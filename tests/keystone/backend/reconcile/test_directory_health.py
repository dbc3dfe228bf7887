"""An LDAP backend's verdict rests on the probe of the served settings, and on a lookup through Keystone."""

from dataclasses import replace

import pytest
from tests.keystone.clouds import GROUP_TREE, open_cloud
from tests.keystone.external.stub_cloud import USER, fail_group_lookups

from moorage.core.edits import held_change_of
from moorage.core.health import PROBE_AT, health_of
from moorage.keystone.backend.clients.ldap.probe import PENDING
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.openstack.identity.errors import ServerFailed

pytestmark = pytest.mark.slow
ANSWERS = ProbeResult("True", "DirectoryAnswers", "bind works", user=USER)
DOWN = ProbeResult("False", "AddressUnreachable", "connection refused")
REFUSED = ProbeResult("False", "BindFailed", "wrong password", Impact.REJECTED)


@pytest.fixture
async def env(tmp_path):
    async with open_cloud(tmp_path, is_external=False) as env:
        await env.attach("corp", "LDAP")
        yield env


async def verdict(env, probed=None):
    if probed is not None:
        env.probe = lambda _: probed
    env.cloud.requests.clear()
    await env.settle()

    health = health_of(await env.get("corp"))
    return health.verdict, health.reason


def lookups(env):
    return sum(path.partition("?")[0].endswith("/users") for _, path, _ in env.cloud.requests)


async def test_each_probe_costs_one_lookup(env):
    assert await verdict(env) == ("Working", "ChecksPass")
    assert lookups(env) == 1


async def test_keystone_can_fail_while_the_probe_passes(env, monkeypatch):
    with monkeypatch.context() as patch:
        fail_group_lookups(patch, ServerFailed("GET", "500", 500))
        assert await verdict(env) == ("Failing", "KeystoneCannotUseDirectory")

    assert await verdict(env) == ("Working", "ChecksPass")


@pytest.mark.parametrize(
    ("probed", "reason"),
    [
        (replace(DOWN, timed_out=True), "AddressUnreachable"),
        (replace(DOWN, silent=("ldap://a",)), "DirectorySilent"),
        (REFUSED, "BindFailed"),
        (replace(ANSWERS, impact=Impact.NO_USERS, user=""), "NoUsersFound"),
    ],
)
async def test_outage_fails_without_a_lookup_or_a_rollout(env, probed, reason):
    await env.settle()
    files = await env.served_files()

    assert await verdict(env, probed) == ("Failing", reason)
    assert await env.reason("Ready") == "AllReady"
    assert (lookups(env), await env.served_files()) == (0, files)


@pytest.mark.parametrize(("probed", "asked"), [(DOWN, 1), (replace(DOWN, timed_out=True), 0)])
async def test_directory_that_only_keystone_reaches_is_unknown(env, probed, asked):
    assert await verdict(env, probed) == ("Unknown", "AddressUnreachable")
    assert lookups(env) == asked


@pytest.mark.parametrize("probed", [DOWN, replace(DOWN, timed_out=True)])
async def test_keystone_decides_while_the_operator_is_cut_off(env, probed):
    await env.edit(extraOptions={"pool_connection_timeout": "10"})
    await env.settle()
    assert await verdict(env, probed) == ("Unknown", "AddressUnreachable")

    env.cloud.directory_groups["1"] = "staff"
    await env.edit(ldap={"groups": GROUP_TREE}, groups=[{"name": "staff"}])
    assert await verdict(env) == ("Working", "ChecksPass")

    env.cloud.directory_is_down = True
    assert await verdict(env) == ("Failing", "AddressUnreachable")


async def test_first_address_that_keystone_cannot_use_fails_and_is_not_retried_at_each_restart(env):
    env.cloud.bind_password = "another"

    assert (await verdict(env, DOWN), lookups(env)) == (("Failing", "KeystoneCannotUseDirectory"), 1)
    assert (await verdict(env, DOWN), lookups(env)) == (("Failing", "KeystoneCannotUseDirectory"), 0)


@pytest.mark.parametrize(("served", "is_held"), [([ANSWERS], True), ([DOWN, ANSWERS], True), ([DOWN, DOWN], False)])
async def test_unreachable_address_replaces_only_one_that_is_down_too(env, served, is_held):
    await env.settle()
    files = await env.served_files()

    typo = f"{env.directory_url()}/"
    responses = iter(served)
    env.probe = lambda target: DOWN if target.urls == (typo,) else next(responses, served[-1])
    await env.edit("corp", ldap={"url": typo})
    found, _ = await verdict(env)

    held = held_change_of(await env.get("corp"))
    assert (await env.served_files() == files) == is_held
    assert (found == "Working") == is_held
    assert (held and held.fields) == (("spec.ldap.url",) if is_held else None)


async def test_outage_does_not_delay_a_narrower_filter(env):
    await env.settle()
    await env.edit("corp", ldap={"users": {"filter": "(!(uid=leaver))"}})
    await verdict(env, DOWN)

    assert b"leaver" in (await env.served_files())["keystone.corp.conf"]


async def test_size_limit_only_warns(env):
    assert await verdict(env, replace(ANSWERS, list_warning="the limit")) == ("Working", "ChecksPass")
    assert await env.reason("DirectoryReachable") == "ListTruncated"


@pytest.mark.parametrize("domain_config", ["API", "Files"])
async def test_existing_cloud_is_judged_by_its_own_lookup(tmp_path, domain_config, monkeypatch):
    async with open_cloud(tmp_path, is_external=True, domainConfig=domain_config) as env:
        await env.attach_groups("corp", None)
        assert await verdict(env) == ("Working", "ChecksPass")
        assert await verdict(env, DOWN) == ("Working", "ChecksPass")

        with monkeypatch.context() as patch:
            fail_group_lookups(patch, ServerFailed("GET", "500", 500))
            assert await verdict(env, ANSWERS) == ("Failing", "KeystoneCannotUseDirectory")

        await env.edit("corp", annotations={PROBE_AT: "repaired"})
        assert await verdict(env) == ("Working", "ChecksPass")


async def test_held_address_stays_held_through_an_outage_and_a_restart(env):
    await env.settle()
    files = await env.served_files()

    typo = f"{env.directory_url()}/"
    env.probe = lambda target: DOWN if target.urls == (typo,) else ANSWERS
    await env.edit("corp", ldap={"url": typo})
    await env.settle()

    env.cloud.directory_is_down = True
    await verdict(env, PENDING)
    assert await verdict(env, DOWN) == ("Failing", "AddressUnreachable")
    assert await env.served_files() == files

    await verdict(env, ANSWERS)
    assert await env.served_files() != files


async def test_verdict_fails_if_every_user_is_disabled(env):
    env.cloud.enabled = False

    assert await verdict(env) == ("Failing", "NoUsersFound")
