"""Trials and lookups share no connection with a working domain, and avoid servers that hang."""

import pytest
from tests.keystone.external.stub_cloud import USER

from moorage.core.edits import FORCE_ROLLOUT
from moorage.keystone.backend.clients.ldap.probe import PENDING
from moorage.keystone.backend.clients.ldap.result import ProbeResult

GOOD = "ldap://directory.test"
SILENT = "ldap://silent.test"
HANGS = ProbeResult("False", "AddressUnreachable", f"{SILENT}: silent", silent=(SILENT,))
STANDBY_HANGS = ProbeResult("True", "DirectoryAnswers", f"{SILENT}: silent", user=USER, silent=(SILENT,))


async def attach(env, mode="API", url=GOOD):
    await env.add_keystone(domainConfig=mode)
    await env.add_ldap(ldap={"url": url})
    await env.converge()
    env.cloud.requests.clear()


def lookups(env):
    return [request for request in env.cloud.requests if "/users" in request[1]]


@pytest.mark.slow
async def test_only_trials_of_the_same_settings_share_a_pool(env):
    await attach(env)
    for size in ("1", "2", "1"):
        await env.edit(extraOptions={"page_size": size})
        await env.converge()

    urls = [body["config"]["ldap"]["url"] for method, _, body in env.cloud.writes() if method == "PUT"]
    first, second, repeated = urls[::2]
    assert urls[1::2] == [GOOD] * 3
    assert len({GOOD, first, second}) == 3
    assert repeated == first


@pytest.mark.parametrize("mode", ["API", "Files"])
@pytest.mark.parametrize(("url", "result"), [(f"{SILENT},{GOOD}", HANGS), (f"{GOOD},{SILENT}", STANDBY_HANGS)])
async def test_adding_a_silent_server_is_held(env, mode, url, result):
    await attach(env, mode)
    env.probe = lambda _: result
    await env.edit(ldap={"url": url})
    await env.converge()

    condition = await env.condition("ConfigProjected")
    assert condition["reason"] == "ChangeHeldBack"
    assert SILENT in condition["message"]
    assert env.cloud.writes() == []


async def test_silent_standby_does_not_hold_a_new_password(env):
    await attach(env, url=f"{GOOD},{SILENT}")
    env.probe = lambda _: STANDBY_HANGS
    env.cloud.bind_password = "rotated"
    await env.secret("bind", password="rotated")
    await env.converge()
    assert await env.reason("Ready") == "AllReady"


async def test_every_edit_is_probed_before_its_trial(env):
    await attach(env)
    results = [ProbeResult("True", "DirectoryAnswers", "works", user=USER)]
    env.probe = lambda _: results[-1]
    async with env.operator() as converge:
        await converge()
        results.append(HANGS)
        await env.edit(extraOptions={"page_size": "5"})
        await converge()
    assert env.cloud.writes() == []


@pytest.mark.parametrize(("result", "reason"), [(HANGS, "KeystoneCannotUseDirectory"), (PENDING, "ConfigProjected")])
async def test_routine_lookup_waits_for_the_directory(env, result, reason):
    await attach(env)
    env.probe = lambda _: result
    await env.converge()
    assert lookups(env) == []
    assert await env.reason("ConfigProjected") == reason


async def test_forced_change_is_stored_without_a_lookup(env):
    await attach(env)
    env.probe = lambda _: HANGS
    await env.edit(ldap={"url": SILENT})
    await env.converge()
    await env.edit(annotations={FORCE_ROLLOUT: (await env.get())["status"]["heldChange"]["revision"]})
    await env.converge()
    assert env.cloud.configs[env.cloud.domain_id("corp")]["ldap"]["url"] == SILENT
    assert lookups(env) == []


async def test_adoption_with_files_waits_for_the_directory(env):
    env.cloud.add("corp")
    env.probe = lambda _: HANGS
    await env.add_keystone(domainConfig="Files")
    await env.add_ldap(domain={"mode": "Adopt"})
    await env.converge()
    assert await env.reason("DomainReady") == "WaitingForDirectory"
    assert lookups(env) == []


@pytest.mark.slow
async def test_enabled_as_text_holds_only_a_change_of_the_flag(env):
    await attach(env)
    env.cloud.enabled = "TRUE"
    await env.edit(ldap={"users": {"filter": "(active=TRUE)"}})
    await env.converge()
    assert await env.reason("Ready") == "AllReady"

    await env.edit(extraOptions={"user_enabled_attribute": "active"})
    await env.converge()
    assert "OSSA-2026-007" in (await env.condition("ConfigProjected"))["message"]
    assert env.cloud.configs[env.cloud.domain_id("corp")]["ldap"]["user_enabled_attribute"] == "nsAccountLock"
