"""The first adoption of a user neither enables them nor drops their claims by omission."""

import pytest

from moorage.core.outcome import Done
from moorage.pocketid.user.controller import CONTROLLER

from .harness import harness
from .users import KIND, NAME, add_user, only_user

CLAIMS = [("tier", "restricted")]


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path, CONTROLLER) as created:
        add_user(created, NAME, "ada@example.org", disabled=True).claims = list(CLAIMS)
        await created.create(KIND, NAME)
        await created.annotate(KIND, NAME, adopt_user="true")
        yield created


def state(env):
    return only_user(env).settings["disabled"], only_user(env).claims


@pytest.mark.parametrize("inherited", [False, True])
async def test_adoption_waits_until_the_settings_are_declared(env, inherited):
    if inherited:
        await env.set_status(KIND, NAME, userID=only_user(env).id)
    for _ in range(2):
        outcome = await env.settle(NAME)
        assert (outcome.reason, state(env)) == ("AdoptionBlocked", (True, CLAIMS))
    assert "spec.disabled" in outcome.message

    await env.edit(KIND, NAME, disabled=True, customClaims=[{"key": "tier", "value": "restricted"}])
    assert isinstance(await env.settle(NAME), Done)
    assert state(env) == (True, CLAIMS)

    await env.edit(KIND, NAME, disabled=False, customClaims=None)
    await env.settle(NAME)
    assert state(env) == (False, [])


async def test_the_annotation_accepts_the_change(env):
    await env.annotate(KIND, NAME, allow_weaker_settings="true")
    assert isinstance(await env.settle(NAME), Done)
    assert state(env) == (False, CLAIMS)


async def test_omitted_claims_are_kept_and_do_not_block(env):
    await env.edit(KIND, NAME, disabled=True)
    assert isinstance(await env.settle(NAME), Done)
    assert state(env) == (True, CLAIMS)


async def test_an_empty_list_drops_the_claims(env):
    await env.edit(KIND, NAME, disabled=True, customClaims=[])
    assert isinstance(await env.settle(NAME), Done)
    assert state(env) == (True, [])


async def test_deleting_a_blocked_resource_keeps_the_user(env):
    await env.edit(KIND, NAME, deletionPolicy="Delete")
    await env.settle(NAME)
    await env.delete(KIND, NAME)
    await env.settle(NAME)
    assert (await env.stored(KIND, NAME), state(env)) == (None, (True, CLAIMS))


@pytest.mark.parametrize("remedy", ["declare", "accept"])
async def test_adoption_does_not_silently_demote_an_administrator(env, remedy):
    settings = only_user(env).settings
    settings.update(isAdmin=True, disabled=False)

    outcome = await env.settle(NAME)
    assert only_user(env).settings["isAdmin"]
    assert outcome.reason == "AdoptionBlocked"
    assert "spec.admin: true" in outcome.message

    if remedy == "declare":
        await env.edit(KIND, NAME, admin=True)
    else:
        await env.annotate(KIND, NAME, allow_weaker_settings="true")
    assert isinstance(await env.settle(NAME), Done)
    assert only_user(env).settings["isAdmin"] == (remedy == "declare")


async def test_administrator_from_the_directory_is_reported_as_such(env):
    only_user(env).settings["isAdmin"] = True
    env.fake.config["ldapEnabled"] = "true"
    only_user(env).ldap_id = "uid=ada"

    assert (await env.settle(NAME)).reason == "ManagedByDirectory"
