"""Group members that do not exist yet, or that an earlier resource added."""

from pathlib import Path

import pytest

from moorage.core.meta import Key
from moorage.core.outcome import Waiting
from moorage.pocketid.types.user import KIND as USER
from moorage.pocketid.usergroup.controller import CONTROLLER

from .groups import KIND, NAME, add_user, create_ready
from .harness import NAMESPACE, harness


async def test_unknown_username_does_not_block_removals(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER) as env:
        ada, bob = add_user(env, "ada"), add_user(env, "bob")
        group = await create_ready(env, users={"usernames": ["ada", "bob"]})
        await env.edit(KIND, NAME, users={"usernames": ["bob", "nobody"]})
        outcome = await env.settle(NAME)
        assert outcome == Waiting("UserNotFound", "spec.users: Pocket-ID has no user named 'nobody'", after=120.0)
        assert group.users == {bob}
        group.users.add(ada)
        await env.settle(NAME)
        assert group.users == {ada, bob}


async def test_new_user_enqueues_groups_that_declare_its_name_or_id(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER) as env:
        id = add_user(env, "Ada")
        await env.create(KIND, "by-name", users={"usernames": ["ADA"]})
        await env.create(KIND, "by-id", users={"userIDs": [id]})
        await env.create(KIND, "other", users={"usernames": ["bob"]})
        created = await env.create("User", "countess") | {"status": {"username": "Ada", "userID": id}}
        (watch,) = (item for item in CONTROLLER.watches if item.resource == USER.resource)
        async with env.context() as ctx:
            assert set(watch.keys(created, ctx.cache)) == {Key(NAMESPACE, "by-name"), Key(NAMESPACE, "by-id")}


@pytest.mark.parametrize("waits", [True, False], ids=["new one first", "deleted first"])
async def test_successor_removes_members_that_its_predecessor_added(tmp_path: Path, waits: bool) -> None:
    async with harness(tmp_path, CONTROLLER) as env:
        ada, _, eve = add_user(env, "ada"), add_user(env, "bob"), add_user(env, "eve")
        group = await create_ready(env, users={"usernames": ["ada", "bob"]})
        group.users.add(eve)
        await env.create(KIND, "new", name=NAME, users={"usernames": ["ada", "bob", "eve"]})
        if waits:
            await env.settle("new")
        await env.delete(KIND, NAME)
        for name in (NAME, "new", NAME) if waits else ("new", NAME):
            await env.settle(name)
        await env.edit(KIND, "new", users={"usernames": ["ada"]})
        await env.settle("new")
        assert group.users == {ada, eve}
