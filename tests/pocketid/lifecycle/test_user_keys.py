"""An API key that we made is in its Secret or is deleted; one that a person made, under the same name, outlives all of it."""

from __future__ import annotations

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

from .scene import NAMESPACE, Scene, message, ready, scene
from .test_user import KIND, NAME, only, settled

SECRET, USER = Key(NAMESPACE, "ada-deploy-key"), Key(NAMESPACE, NAME)
RENEWED = [{"name": "deploy", "expiresAt": "2099-01-01T00:00:00Z"}]


@pytest.fixture
async def here(tmp_path: Path) -> AsyncIterator[Scene]:
    """A user with a key of ours, and a copy made by hand: name, description and end."""
    async with scene(tmp_path, CONTROLLER) as made:
        await settled(made, apiKeys=[{"name": "deploy"}])
        (key,) = made.fake.store.keys.values()
        copy = ApiKey(key.owner, "by hand", key.name, key.description, key.expires, key.created)
        made.fake.store.keys[copy.id] = copy
        yield made
        assert copy.id in made.fake.store.keys


def ours(here: Scene) -> list[str]:
    """Digests of the keys that work."""
    return [key.digest for key in here.fake.store.keys.values() if key.digest != "by hand"]


async def only_the_stored_key_works(here: Scene) -> None:
    """After one pass; the next one asks and writes nothing."""
    async with here.world() as world:
        walk = Reconciler(CONTROLLER, world)
        await walk(USER)
        assert await here.second_pass(walk, NAME) == []
    assert ours(here) == [digest((await here.secret_data(SECRET.name))["token"])]


async def lose_the_secret(here: Scene) -> None:
    await here.client.delete(SECRETS, SECRET)


async def lose_answers(here: Scene) -> None:
    await here.edit(KIND, NAME, apiKeys=RENEWED)
    for _ in range(2):
        here.fake.faults.add("drop_after", method="POST", path="/api/api-keys")
        assert isinstance(await here.once(NAME), Failed)
        assert len(ours(here)) == 2


@pytest.mark.parametrize("lose", [lose_the_secret, lose_answers])
async def test_a_key_that_no_secret_holds_is_deleted(here: Scene, lose: Any) -> None:
    await lose(here)
    await only_the_stored_key_works(here)


@pytest.mark.parametrize("lose", [lose_the_secret, lose_answers])
async def test_a_key_that_no_secret_holds_goes_with_the_resource(here: Scene, lose: Any) -> None:
    await lose(here)
    await here.delete(KIND, NAME)
    await here.once(NAME)
    assert (await here.stored(KIND, NAME), ours(here)) == (None, [])


async def test_a_key_that_cannot_be_stored_is_taken_back_and_told(here: Scene) -> None:
    before = ours(here)
    await here.client.patch(SECRETS, SECRET, {"immutable": True})
    await here.edit(KIND, NAME, apiKeys=RENEWED)
    await here.once(NAME)
    stored = await here.stored(KIND, NAME)
    assert (ready(stored), ours(here)) == ("False/ReconcileError", before)
    assert f"Secret {SECRET.name} cannot be written" in message(stored)
    await lose_the_secret(here)
    await only_the_stored_key_works(here)


async def test_a_key_that_was_stored_without_an_answer_stays(here: Scene, monkeypatch: pytest.MonkeyPatch) -> None:
    ensure = ReconcileContext.ensure

    async def unanswered(*args: Any) -> None:
        await ensure(*args)
        raise ConnectionFailed("broke")

    await here.edit(KIND, NAME, apiKeys=RENEWED)
    with monkeypatch.context() as patched:
        patched.setattr(ReconcileContext, "ensure", unanswered)
        assert isinstance(await here.once(NAME), Failed)
    await only_the_stored_key_works(here)


async def test_no_key_is_deleted_because_a_cache_lags(here: Scene, monkeypatch: pytest.MonkeyPatch) -> None:
    async with here.world() as world:
        monkeypatch.setattr(world.cache.reflector(SECRETS), "_take", lambda _event: None)
        await here.edit(KIND, NAME, apiKeys=RENEWED)
        await here.once(NAME)
        await world.refresh(CONTROLLER.kind.resource, USER)
        here.fake.journal.clear()
        assert isinstance(await Reconciler(CONTROLLER, world)(USER), Done)
    assert here.fake.journal.writes() == []


async def test_keys_go_before_their_user_is_disabled(here: Scene) -> None:
    await here.edit(KIND, NAME, disabled=True, apiKeys=None)
    assert isinstance(await here.once(NAME), Done)
    assert (only(here).settings["disabled"], ours(here)) == (True, [])


async def test_a_key_that_does_not_go_holds_up_no_disabling_and_goes_when_the_user_is_enabled(here: Scene) -> None:
    here.fake.faults.add("status", status=503, method="DELETE")
    await here.edit(KIND, NAME, disabled=True, apiKeys=None)
    await here.once(NAME)
    assert only(here).settings["disabled"]
    here.fake.journal.clear()
    told: list[Event] = []
    assert isinstance(await here.settle(NAME, told), Done)
    assert ([event.reason for event in told], here.fake.journal.writes()) == (["LeftBehind"], [])
    await here.edit(KIND, NAME, disabled=False)
    await here.once(NAME)
    assert ours(here) == []


async def test_keys_that_stay_with_a_disabled_user_are_told(here: Scene) -> None:
    only(here).settings["disabled"] = True
    await here.delete(KIND, NAME)
    told: list[Event] = []
    await here.settle(NAME, told)
    assert [event.reason for event in told] == ["Retained", "LeftBehind"]


async def test_one_login_finds_deletes_and_makes_keys(here: Scene) -> None:
    """The server's limiter grants one in ten seconds."""
    await lose_answers(here)
    here.fake.faults.add("rate_limit", path="/api/one-time-access-token/*", skip=1, times=-1)
    await only_the_stored_key_works(here)
