"""Every API key that the operator creates is either stored in its Secret or deleted. Manually created keys are kept."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import ApiKey, digest

from moorage.core.meta import Key
from moorage.core.outcome import Done, Failed
from moorage.kube.errors import ConnectionFailed
from moorage.kube.resources import SECRETS
from moorage.pocketid.user.controller import CONTROLLER
from moorage.runtime.context import ReconcileContext
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .harness import NAMESPACE, Harness, harness, ready_message, ready_status
from .users import KIND, NAME, create_ready, only_user

SECRET, USER = Key(NAMESPACE, "ada-deploy-key"), Key(NAMESPACE, NAME)
RENEWED = [{"name": "deploy", "expiresAt": "2099-01-01T00:00:00Z"}]


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    """A user with a managed key, and a manually created copy that must survive every test."""
    async with harness(tmp_path, CONTROLLER) as created:
        await create_ready(created, apiKeys=[{"name": "deploy"}])
        (key,) = created.fake.store.keys.values()
        copy = ApiKey(key.owner, "by hand", key.name, key.description, key.expires, key.created)
        created.fake.store.keys[copy.id] = copy
        yield created
        assert copy.id in created.fake.store.keys


def managed_keys(env: Harness) -> list[str]:
    """Return the digests of the managed keys."""
    return [key.digest for key in env.fake.store.keys.values() if key.digest != "by hand"]


async def assert_only_stored_key_works(env: Harness) -> None:
    """Reconcile, and assert that only the stored key remains and that the next reconcile does nothing."""
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await reconciler(USER)
        assert await env.steady_state_requests(reconciler, NAME) == []
    assert managed_keys(env) == [digest((await env.secret_data(SECRET.name))["token"])]


async def lose_the_secret(env: Harness) -> None:
    await env.client.delete(SECRETS, SECRET)


async def lose_responses(env: Harness) -> None:
    await env.edit(KIND, NAME, apiKeys=RENEWED)
    for _ in range(2):
        env.fake.faults.add("drop_after", method="POST", path="/api/api-keys")
        assert isinstance(await env.reconcile_once(NAME), Failed)
        assert len(managed_keys(env)) == 2


@pytest.mark.parametrize("lose", [lose_the_secret, lose_responses])
async def test_unstored_key_is_deleted(env: Harness, lose: Any) -> None:
    await lose(env)
    await assert_only_stored_key_works(env)


@pytest.mark.parametrize("lose", [lose_the_secret, lose_responses])
async def test_unstored_key_is_deleted_with_the_resource(env: Harness, lose: Any) -> None:
    await lose(env)
    await env.delete(KIND, NAME)
    await env.reconcile_once(NAME)
    assert (await env.stored(KIND, NAME), managed_keys(env)) == (None, [])


async def test_key_that_cannot_be_stored_is_revoked_and_reported(env: Harness) -> None:
    before = managed_keys(env)
    await env.client.patch(SECRETS, SECRET, {"immutable": True})
    await env.edit(KIND, NAME, apiKeys=RENEWED)
    await env.reconcile_once(NAME)
    stored = await env.stored(KIND, NAME)
    assert (ready_status(stored), managed_keys(env)) == ("False/ReconcileError", before)
    assert f"Secret {SECRET.name} cannot be written" in ready_message(stored)
    await lose_the_secret(env)
    await assert_only_stored_key_works(env)


async def test_key_stored_with_a_lost_response_is_kept(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    ensure = ReconcileContext.ensure

    async def unanswered(*args: Any) -> None:
        await ensure(*args)
        raise ConnectionFailed("broke")

    await env.edit(KIND, NAME, apiKeys=RENEWED)
    with monkeypatch.context() as patched:
        patched.setattr(ReconcileContext, "ensure", unanswered)
        assert isinstance(await env.reconcile_once(NAME), Failed)
    await assert_only_stored_key_works(env)


async def test_stale_cache_deletes_no_key(env: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    async with env.context() as ctx:
        monkeypatch.setattr(ctx.cache.reflector(SECRETS), "_take", lambda _event: None)
        await env.edit(KIND, NAME, apiKeys=RENEWED)
        await env.reconcile_once(NAME)
        await ctx.refresh(CONTROLLER.kind.resource, USER)
        env.fake.journal.clear()
        assert isinstance(await Reconciler(CONTROLLER, ctx)(USER), Done)
    assert env.fake.journal.writes() == []


async def test_keys_are_deleted_before_the_user_is_disabled(env: Harness) -> None:
    await env.edit(KIND, NAME, disabled=True, apiKeys=None)
    assert isinstance(await env.reconcile_once(NAME), Done)
    assert (only_user(env).settings["disabled"], managed_keys(env)) == (True, [])


async def test_failed_key_deletion_is_retried_after_the_user_is_enabled(env: Harness) -> None:
    env.fake.faults.add("status", status=503, method="DELETE")
    await env.edit(KIND, NAME, disabled=True, apiKeys=None)
    await env.reconcile_once(NAME)
    assert only_user(env).settings["disabled"]
    env.fake.journal.clear()
    events: list[Event] = []
    assert isinstance(await env.settle(NAME, events), Done)
    assert ([event.reason for event in events], env.fake.journal.writes()) == (["LeftBehind"], [])
    await env.edit(KIND, NAME, disabled=False)
    await env.reconcile_once(NAME)
    assert managed_keys(env) == []


async def test_keys_left_with_a_disabled_user_are_reported(env: Harness) -> None:
    only_user(env).settings["disabled"] = True
    await env.delete(KIND, NAME)
    events: list[Event] = []
    await env.settle(NAME, events)
    assert [event.reason for event in events] == ["UserUpdated", "Retained", "LeftBehind"]


async def test_one_login_lists_deletes_and_creates_keys(env: Harness) -> None:
    """The server allows one login every ten seconds."""
    await lose_responses(env)
    env.fake.faults.add("rate_limit", path="one-time-access-token*", skip=1, times=-1)
    await assert_only_stored_key_works(env)
