"""A group's notes, reserved claims and administrators on Pocket-ID 3."""

from pathlib import Path

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST

from moorage.pocketid.usergroup.controller import CONTROLLER

from .groups import KIND, NAME, add_user, create_ready, only_group
from .harness import harness, ready_status, tenant_harness


def claims(*keys: str) -> list[dict[str, str]]:
    return [{"key": key, "value": "x"} for key in keys]


async def test_notes_wait_for_version_3_and_survive_their_omission(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        await env.create(KIND, NAME, notes="Ask Ada")
        await env.settle(NAME)
        assert ready_status(await env.stored(KIND, NAME)) == "False/UnsupportedVersion"

        await env.upgrade(LATEST)
        await env.settle(NAME)
        await env.assert_resync_only_reads(NAME)

        await env.edit(KIND, NAME, notes=None, friendlyName="Renamed")
        await env.settle(NAME)
        assert (only_group(env).friendly, only_group(env).notes) == ("Renamed", "Ask Ada")


async def test_claim_that_version_3_reserves_blocks_no_removal(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        group = await create_ready(env, customClaims=claims("Email", "role", "scope", "team"))
        assert len(group.claims) == 4

        await env.upgrade(LATEST)
        await env.assert_resync_only_reads(NAME)
        assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"

        await env.edit(KIND, NAME, customClaims=claims("Email", "scope", "team"))
        await env.settle(NAME)
        assert group.claims == [("team", "x")]


@pytest.mark.parametrize("holds_built_in_api", [True, False])
async def test_tenant_adds_no_administrator_to_an_administrative_client(
    tmp_path: Path, holds_built_in_api: bool
) -> None:
    async with tenant_harness(tmp_path, CONTROLLER, LATEST) as env:
        group = await create_ready(env)
        env.fake.place_admin_client("console", "a-secret-of-the-console")
        env.fake.store.clients["console"].groups.add(group.id)
        if not holds_built_in_api:
            env.fake.store.grants.clear()
        ada, root = add_user(env, "ada"), add_user(env, "root")
        env.fake.store.users[root].settings["isAdmin"] = True

        await env.edit(KIND, NAME, users={"usernames": ["ada", "root"]})
        await env.settle(NAME)

        expected = ({ada}, "False/NotPermitted") if holds_built_in_api else ({ada, root}, "True/Reconciled")
        assert (group.users, ready_status(await env.stored(KIND, NAME))) == expected
