"""A user's API keys have the declared scopes, and never gain one through an omission, a renewal or an old server."""

from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST
from tests.fakes.pocketid.model import ACCOUNT_SCOPES, ADMIN_ACCESS, ADMIN_SCOPES, ApiKey, digest

from moorage.pocketid.user.controller import CONTROLLER
from moorage.runtime.spec import Event

from .harness import Harness, harness, ready_status
from .users import KIND, NAME, create_ready

READ = ["account:read"]
LATER = "2099-01-01T00:00:00Z"


async def stored_key(env: Harness) -> ApiKey:
    """Return the only key in Pocket-ID, which must be the one in the Secret."""
    (key,) = env.fake.store.keys.values()
    assert key.digest == digest((await env.secret_data("ada-deploy-key"))["token"])
    return key


async def declare(env: Harness, events: list[Event] | None = None, **fields: Any) -> None:
    await env.edit(KIND, NAME, apiKeys=[{"name": "deploy", **fields}])
    await env.settle(NAME, events)


@pytest.mark.parametrize("version", ["3.0.0", LATEST])
async def test_scopes_change_in_place_and_no_session_stays(tmp_path: Path, version: str) -> None:
    async with harness(tmp_path, CONTROLLER, version) as env:
        await create_ready(env, apiKeys=[{"name": "deploy", "scopes": ["account:write", *READ]}])
        key = await stored_key(env)
        assert key.scopes == ["account:read", "account:write"]

        await declare(env, scopes=READ)

        assert (await stored_key(env), key.scopes) == (key, READ)
        assert not env.fake.store.sessions
        await env.assert_resync_only_reads(NAME)


async def test_refused_scope_is_reported_and_no_session_stays(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await create_ready(env, apiKeys=[{"name": "deploy", "scopes": READ}])

        await declare(env, scopes=["users:write"])

        assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"
        assert (await stored_key(env)).scopes == READ
        assert not env.fake.store.sessions


async def test_omitted_scopes_stay_through_a_renewal(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await create_ready(env, apiKeys=[{"name": "deploy", "scopes": READ}])
        before = await stored_key(env)

        await declare(env, expiresAt=LATER)

        after = await stored_key(env)
        assert after.id != before.id
        assert after.scopes == READ


async def test_migrated_administrators_key_is_renewed_without_admin_access(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        await create_ready(env, admin=True, apiKeys=[{"name": "deploy"}])
        await env.upgrade(LATEST)
        await env.assert_resync_only_reads(NAME)
        events: list[Event] = []

        await declare(env, events, expiresAt=LATER)

        assert (await stored_key(env)).scopes == sorted((ACCOUNT_SCOPES | ADMIN_SCOPES) - {ADMIN_ACCESS})
        assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
        assert "KeyWithoutScopes" in [event.reason for event in events]


async def test_key_with_scopes_waits_for_version_3(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        await create_ready(env)

        await declare(env, scopes=READ)
        assert ready_status(await env.stored(KIND, NAME)) == "False/UnsupportedVersion"
        assert not env.fake.store.keys

        await env.upgrade(LATEST)
        await env.settle(NAME)
        assert (await stored_key(env)).scopes == READ
