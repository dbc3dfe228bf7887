"""A group, an API or a user has one resource, however passes overlap; a deletion takes along what is its own and nothing else."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import STATIC_OWNER

from moorage.core.meta import Key
from moorage.pocketid.user.controller import CONTROLLER as USER_ROOM
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .scene import NAMESPACE, Scene, elsewhere, ready, scene
from .test_unfinished import CASES, NAME, Case, deleted

USER = Case(
    "User", USER_ROOM, {"username": {"value": "ann"}, "deletionPolicy": "Delete"}, "/api/users", "users", "userID"
)
TWINS = (replace(CASES[0], spec={"name": "staff"}), CASES[1], USER)
each = pytest.mark.parametrize("case", TWINS, ids=[item.kind for item in TWINS])
ID = "00000002-0000-4000-8000-000000000000"


def ids(here: Scene, case: Case) -> list[str]:
    """What the server has, the owner of the key aside."""
    return [item.id for item in case.there(here) if item.id != STATIC_OWNER]


async def at_once(here: Scene, names: list[str]) -> None:
    """A pass over each; all have looked before the first one writes."""
    barrier = asyncio.Barrier(len(names))

    async def observe(world: Any, key: Key) -> Any:
        seen = await here.room.observe(world, key)
        await barrier.wait()
        return seen

    async with here.world() as world:
        walk = Reconciler(replace(here.room, observe=observe), world)
        await asyncio.gather(*(walk(Key(NAMESPACE, name)) for name in names))


async def in_conflict(here: Scene, case: Case) -> None:
    """Resource `old` has a counterpart, and `new` declares the same."""
    for name in ("old", "new"):
        await here.make(case.kind, name, **case.spec)
        await here.once(name)


async def leaving(here: Scene, case: Case, **spec: Any) -> None:
    """Resource `old` has a counterpart and is being deleted."""
    await here.make(case.kind, "old", **case.spec | spec)
    await here.once("old")
    await here.delete(case.kind, "old")


@each
@pytest.mark.parametrize(("there", "many"), [(False, 64), (True, 4)], ids=["created", "adopted"])
async def test_of_twins_one_gets_it_and_the_others_take_nothing_along(
    tmp_path: Path, case: Case, there: bool, many: int
) -> None:
    async with scene(tmp_path, case.room) as here:
        if there:
            await leaving(here, case, deletionPolicy="Retain")
            await here.once("old")
        names = [f"twin-{number}" for number in range(many)]
        await asyncio.gather(*(here.make(case.kind, name, **case.spec) for name in names))
        await at_once(here, names)
        stored = (await here.client.list(case.room.kind.resource)).items
        losers = [item["metadata"]["name"] for item in stored if ready(item) == "False/Conflict"]
        assert len(losers) == many - 1
        await here.delete(case.kind, losers[0])
        await here.once(losers[0])
        assert await here.stored(case.kind, losers[0]) is None
        assert [item["status"][case.field] for item in stored if case.field in item["status"]] == ids(here, case)


async def test_of_two_users_with_one_address_neither_writes_over_the_other(tmp_path: Path) -> None:
    async with scene(tmp_path, USER_ROOM) as here:
        await here.make("User", "ann", email={"value": "it@example.org"})
        await here.make("User", "root", email={"value": "it@example.org"}, admin=True)
        await at_once(here, ["ann", "root"])
        assert {ready(await here.stored("User", name)) for name in ("ann", "root")} == {
            "True/Reconciled",
            "False/Conflict",
        }
        assert "PUT" not in [entry.method for entry in here.fake.journal.writes()]


@each
async def test_what_a_successor_adopted_outlives_the_old_resource(tmp_path: Path, case: Case) -> None:
    async with scene(tmp_path, case.room) as here:
        await leaving(here, case)
        before, told = ids(here, case), list[Event]()
        await here.make(case.kind, "new", **case.spec)
        await here.once("new")
        await here.settle("old", told)
        assert (await here.stored(case.kind, "old"), ids(here, case)) == (None, before)
        assert [event.reason for event in told if "pocket-id/new" in event.message] == ["Retained"]


@each
async def test_a_successor_does_not_take_what_is_deleted_in_that_moment(tmp_path: Path, case: Case) -> None:
    async with scene(tmp_path, case.room) as here:
        await leaving(here, case)
        await here.make(case.kind, "new", **case.spec)
        await at_once(here, ["old", "new"])
        assert [(await here.stored(case.kind, "new") or {})["status"][case.field]] == ids(here, case)


async def test_a_resource_that_is_deleted_during_the_create_takes_its_group_along(tmp_path: Path) -> None:
    case = CASES[0]
    async with scene(tmp_path, case.room) as here:
        hold = here.fake.faults.add("hold", method="POST", path=case.path)
        await here.make(case.kind, NAME)
        first = asyncio.create_task(here.once(NAME))
        await hold.reached.wait()
        await here.delete(case.kind, NAME)
        hold.release()
        await first
        await here.settle(NAME)
        assert ids(here, case) == []


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize(("where", "spec", "stays"), [
    (scene, {"deletionPolicy": "Delete"}, False),
    (scene, {}, False),
    (elsewhere, {"deletionPolicy": "Delete", "userID": ID}, False),
    (scene, {"deletionPolicy": "Delete", "userID": ID}, True),
], ids=["drawn id", "annotated", "birthmark", "anybody's"])  # fmt: skip
async def test_a_user_whose_making_was_not_answered_goes_or_is_told(
    tmp_path: Path, where: Any, spec: dict[str, Any], stays: bool
) -> None:
    async with where(tmp_path, USER_ROOM) as here:
        here.fake.faults.add("drop_after", method="POST", path=USER.path)
        await here.make("User", NAME, **spec)
        await here.once(NAME)
        assert ids(here, USER)
        if not spec:
            await here.annotate("User", NAME, delete_from_pocket_id="true")
        assert len(await deleted(here, USER)) == len(ids(here, USER)) == stays


@each
async def test_who_waits_in_conflict_inherits_anything_but_a_person(tmp_path: Path, case: Case) -> None:
    async with scene(tmp_path, case.room) as here:
        await in_conflict(here, case)
        before = ids(here, case)
        await here.delete(case.kind, "old")
        for name in ("old", "new", "old"):
            await here.settle(name)
        assert await here.stored(case.kind, "old") is None
        assert ready(await here.stored(case.kind, "new")) == "True/Reconciled"
        assert (ids(here, case) == before) == (case is not USER)


@each
async def test_an_heir_that_is_deleted_before_it_took_over_leaves_no_orphan(tmp_path: Path, case: Case) -> None:
    async with scene(tmp_path, case.room) as here:
        await in_conflict(here, case)
        for name in ("old", "new"):
            await here.delete(case.kind, name)
            await here.settle("old")
        assert ids(here, case) == []
