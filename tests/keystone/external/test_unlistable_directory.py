"""Edits of a directory that exceeds its size limit, and that only Keystone can reach."""

import pytest
from tests.keystone.external.harness import PROBE_AT, stub_harness

from moorage.app.resources.status import explanation, state_of
from moorage.keystone.backend.clients.ldap.result import ProbeResult

GROUPS = {"treeDN": "ou=groups,dc=corp,dc=example,dc=org"}
STAFF = [{"name": "staff", "roleAssignments": [{"role": "member", "domain": True}]}]
WITHOUT_LEAVER = "(!(uid=s499))"


@pytest.fixture
async def env(tmp_path):
    async with stub_harness(tmp_path) as created:
        created.probe = lambda _target: ProbeResult("False", "DirectoryUnreachable", "no route")
        created.cloud.more_users = tuple(f"s{number}" for number in range(520))
        created.cloud.directory_groups["1"] = "staff"

        await created.add_keystone(domainConfig="API")
        await created.add_ldap(ldap={"groups": GROUPS}, groups=STAFF)
        await created.converge()
        yield created


def stored(env, option):
    return env.cloud.configs[env.cloud.domain_id("corp")]["ldap"].get(option, "")


async def edit(env, **ldap):
    await env.edit(ldap=ldap)
    await env.converge()
    return await env.condition("ConfigProjected")


async def test_leaver_is_excluded(env):
    await edit(env, users={"filter": WITHOUT_LEAVER})

    assert WITHOUT_LEAVER in stored(env, "user_filter")
    assert await env.reason("Ready") == "AllReady"


async def test_omitted_filter_is_held_although_the_sample_misses_the_leaver(env):
    await edit(env, users={"filter": WITHOUT_LEAVER})
    condition = await edit(env, users={"filter": None})

    assert (condition["reason"], WITHOUT_LEAVER in stored(env, "user_filter")) == ("ChangeHeldBack", True)
    assert "spec.ldap.users.filter" in condition["message"]

    await edit(env, users={"filter": "(objectClass=*)"})
    assert WITHOUT_LEAVER not in stored(env, "user_filter")


async def test_edit_that_hides_a_group_is_held(env):
    env.cloud.directory_groups["2"] = "guests"
    await env.edit(groups=[*STAFF, STAFF[0] | {"name": "guests"}])
    await env.converge()

    condition = await edit(env, groups={"filter": "(!(cn=guests))"})
    assert (condition["reason"], stored(env, "group_filter")) == ("ChangeHeldBack", "")
    assert "'guests'" in condition["message"]


async def test_edit_is_held_if_no_enabled_user_is_found(env):
    env.cloud.enabled = False
    condition = await edit(env, users={"filter": WITHOUT_LEAVER})

    assert condition["reason"] == "ChangeHeldBack"
    assert WITHOUT_LEAVER not in stored(env, "user_filter")


async def test_directory_without_a_sample_names_its_size_limit(env):
    env.cloud.more_users = tuple(f"ж{number}" for number in range(520))
    condition = await edit(env, users={"filter": "(!(uid=u0))"})

    assert condition["reason"] == "ChangeHeldBack"
    assert "size limit" in condition["message"]
    assert "spec.ldap.url" not in condition["message"]


async def test_failure_is_reported_once(env):
    env.cloud.more_users = ()
    await env.edit(annotations={PROBE_AT: "now"})
    await env.converge()

    env.cloud.directory_is_down = True
    await env.converge()

    reason, message = explanation(state_of(await env.get()))
    assert f"{reason}: {message}".count("KeystoneCannotUseDirectory") == 1
    assert message.count("Keystone answered 500") == 1
