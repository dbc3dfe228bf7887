"""The first adoption of a user neither enables them nor drops their claims by omission."""

from __future__ import annotations

import pytest

from moorage.core.outcome import Done
from moorage.pocketid.user.controller import CONTROLLER

from .scene import scene
from .test_user import KIND, NAME, only, place

CLAIMS = [("tier", "restricted")]


@pytest.fixture
async def here(tmp_path):
    async with scene(tmp_path, CONTROLLER) as made:
        place(made, NAME, "ada@example.org", disabled=True).claims = list(CLAIMS)
        await made.make(KIND, NAME)
        yield made


def state(here):
    return only(here).settings["disabled"], only(here).claims


@pytest.mark.parametrize("inherited", [False, True])
async def test_adoption_waits_until_the_settings_are_declared(here, inherited):
    if inherited:
        await here.says(KIND, NAME, userID=only(here).id)
    for _ in range(2):
        outcome = await here.settle(NAME)
        assert (outcome.reason, state(here)) == ("AdoptionBlocked", (True, CLAIMS))
    assert all(field in outcome.message for field in ("spec.disabled", "spec.customClaims"))

    await here.edit(KIND, NAME, disabled=True, customClaims=[{"key": "tier", "value": "restricted"}])
    assert isinstance(await here.settle(NAME), Done)
    assert state(here) == (True, CLAIMS)

    await here.edit(KIND, NAME, disabled=False, customClaims=None)
    await here.settle(NAME)
    assert state(here) == (False, [])


async def test_the_annotation_accepts_the_change(here):
    await here.annotate(KIND, NAME, allow_weaker_settings="true")
    assert isinstance(await here.settle(NAME), Done)
    assert state(here) == (False, [])


async def test_an_empty_list_drops_the_claims(here):
    await here.edit(KIND, NAME, disabled=True, customClaims=[])
    assert isinstance(await here.settle(NAME), Done)
    assert state(here) == (True, [])


async def test_deleting_a_blocked_resource_keeps_the_user(here):
    await here.edit(KIND, NAME, deletionPolicy="Delete")
    await here.settle(NAME)
    await here.delete(KIND, NAME)
    await here.settle(NAME)
    assert (await here.stored(KIND, NAME), state(here)) == (None, (True, CLAIMS))
