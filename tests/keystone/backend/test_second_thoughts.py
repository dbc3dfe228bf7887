"""A domain's fate changes while a backend is at work on it: Retain in the last moment, a successor, a domain that is made anew."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from moorage.core.meta import JsonObject
from moorage.keystone.backend import ROOM
from moorage.keystone.backend.seen import DeleteDomain, DisableDomain
from moorage.runtime.room import Event, Released

from .scene import BACKENDS, KEY, Scene, scene
from .test_walk import deleted
from .waiting import settle

RETAIN = {"spec": {"domain": {"deletionPolicy": "Retain"}}}


@pytest.fixture
async def here(tmp_path: Path) -> AsyncIterator[Scene]:
    async with scene(tmp_path) as made:
        yield made


@pytest.mark.parametrize("edit", [RETAIN, {"metadata": {"finalizers": None}}], ids=["Retain", "let go by hand"])
async def test_an_edit_while_the_domain_is_being_disabled_saves_it(here: Scene, edit: JsonObject) -> None:
    """The pass began under policy Delete."""
    await deleted(here, deletionPolicy="Delete")
    await here.attach()
    async with here.world() as world:
        seen = await ROOM.observe(world, KEY)
        assert seen is not None
        seen = await ROOM.apply(world, seen, DisableDomain(seen.domain_id))
        await here.client.patch(BACKENDS, KEY, edit)
        answer = ROOM.decide(await ROOM.apply(world, seen, DeleteDomain(seen.domain_id)))
    assert seen.domain_id in here.stub.domains
    assert isinstance(answer, Released)
    assert edit != RETAIN or answer.events[-1].reason == "DomainLeftDisabled"


async def test_retain_after_a_disabling_that_no_status_knows_says_so(here: Scene) -> None:
    """As after a crash; the domain is not enabled again (case B11)."""
    await deleted(here, deletionPolicy="Delete")
    await settle(here)
    await here.attach()
    next(item for item in here.stub.domains.values() if item["name"] == "corp")["enabled"] = False
    await here.client.patch(BACKENDS, KEY, RETAIN)
    told: list[Event] = []
    await settle(here, told)
    assert ["stays disabled" in event.message for event in told] == [True]
    assert (await here.stored(), here.stub.writes()) == (None, [])
