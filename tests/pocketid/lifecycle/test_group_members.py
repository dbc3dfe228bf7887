"""Members of a group that are not there yet, or were there before its resource."""

from __future__ import annotations

from pathlib import Path

import pytest

from moorage.core.meta import Key
from moorage.core.outcome import Waiting
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.usergroup.controller import CONTROLLER

from .scene import NAMESPACE, scene
from .test_group import KIND, NAME, settled, user


async def test_a_name_that_nobody_has_keeps_no_removed_member_in(tmp_path: Path) -> None:
    """Who is added by hand afterwards is not ours any more."""
    async with scene(tmp_path, CONTROLLER) as here:
        ada, bob = user(here, "ada"), user(here, "bob")
        group = await settled(here, users={"usernames": ["ada", "bob"]})
        await here.edit(KIND, NAME, users={"usernames": ["bob", "nobody"]})
        outcome = await here.settle(NAME)
        assert outcome == Waiting("UserNotFound", "spec.users: Pocket-ID has no user named 'nobody'", after=120.0)
        assert group.users == {bob}
        group.users.add(ada)
        await here.settle(NAME)
        assert group.users == {ada, bob}


async def test_a_new_user_wakes_the_groups_that_declare_its_name_or_id(tmp_path: Path) -> None:
    async with scene(tmp_path, CONTROLLER) as here:
        id = user(here, "Ada")
        await here.make(KIND, "by-name", users={"usernames": ["ADA"]})
        await here.make(KIND, "by-id", users={"userIDs": [id]})
        await here.make(KIND, "other", users={"usernames": ["bob"]})
        made = await here.make("User", "countess") | {"status": {"username": "Ada", "userID": id}}
        (watch,) = (item for item in CONTROLLER.watches if item.resource == USER.resource)
        async with here.world() as world:
            assert set(watch.keys(made, world.cache)) == {Key(NAMESPACE, "by-name"), Key(NAMESPACE, "by-id")}


@pytest.mark.parametrize("waits", [True, False], ids=["new one first", "deleted first"])
async def test_a_successor_takes_out_whom_the_former_resource_added(tmp_path: Path, waits: bool) -> None:
    async with scene(tmp_path, CONTROLLER) as here:
        ada, _, eve = user(here, "ada"), user(here, "bob"), user(here, "eve")
        group = await settled(here, users={"usernames": ["ada", "bob"]})
        group.users.add(eve)
        await here.make(KIND, "new", name=NAME, users={"usernames": ["ada", "bob", "eve"]})
        if waits:
            await here.settle("new")
        await here.delete(KIND, NAME)
        for name in (NAME, "new", NAME) if waits else ("new", NAME):
            await here.settle(name)
        await here.edit(KIND, "new", users={"usernames": ["ada"]})
        await here.settle("new")
        assert group.users == {ada, eve}
