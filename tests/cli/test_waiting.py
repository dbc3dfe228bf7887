"""Waiting for an object misses no change between two requests."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest
from tests.cli.conftest import Run

from moorage.app.wait.watch import changes, until
from moorage.core.meta import JsonObject, Key
from moorage.kube.client import Listing
from moorage.kube.errors import ConnectionFailed, Expired
from moorage.kube.resources import CONFIG_MAPS
from moorage.kube.watch import WatchEvent

THING: JsonObject = {"metadata": {"name": "thing", "namespace": "here", "resourceVersion": "7"}}


class ScriptedClient:
    """Returns the given lists and watch events in order."""

    def __init__(self, lists: list[list[JsonObject]], watches: list[list[tuple[str, JsonObject]] | Expired]) -> None:
        self.lists, self.watches = lists, watches
        self.selectors: list[str] = []

    async def get(self, *_: Any) -> JsonObject:
        """The object still existed just before the list."""
        return THING

    async def list(self, _rt: Any, _namespace: str, *, fields: str = "") -> Listing[JsonObject]:
        self.selectors.append(fields)
        return Listing(self.lists.pop(0), "7")

    async def watch(self, _rt: Any, _namespace: str, *, since: str, fields: str = "") -> AsyncIterator[WatchEvent]:
        self.selectors.append(fields)
        events = self.watches.pop(0)
        if isinstance(events, Expired):
            raise events
        for kind, obj in events:
            yield WatchEvent(kind, obj)  # type: ignore[arg-type]


async def existence(client: ScriptedClient, count: int) -> list[bool]:
    """Return whether the object existed, for the first `count` observed states."""
    found: list[bool] = []
    async for obj in until(client, CONFIG_MAPS, Key("here", "thing")):  # type: ignore[arg-type]
        found.append(obj is not None)
        if len(found) == count:
            break
    return found


async def test_object_deleted_before_the_list_is_reported_as_gone() -> None:
    """No watch event names it, so a waiter would otherwise hang."""
    client = ScriptedClient([[]], [])
    assert await existence(client, 1) == [False]
    assert set(client.selectors) == {"metadata.name=thing"}


async def test_object_deleted_while_the_watch_expired_is_reported_as_gone() -> None:
    gone = Expired(410, "Expired", "too old")
    assert await existence(ScriptedClient([[THING], []], [gone]), 2) == [True, False]


async def test_watch_events_are_reported_in_order() -> None:
    events = [("ADDED", THING), ("MODIFIED", THING), ("DELETED", THING)]
    assert await existence(ScriptedClient([[]], [events]), 4) == [False, True, True, False]


@pytest.mark.parametrize(
    ("words", "option"),
    [
        (("run", "--resync", "0s"), "--resync"), (("run", "--resync=-5m"), "--resync"),
        (("wait", "Keystone", "x", "--timeout=-5s"), "--timeout"), (("wait", "Keystone", "x", "--timeout", "0"), "--timeout"),
    ],
)  # fmt: skip
def test_zero_duration_is_refused(moorage: Run, words: tuple[str, ...], option: str) -> None:
    done = moorage(*words)
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.startswith(f"error: {option}: ")
    assert "is not longer than zero" in done.stderr


async def test_change_stream_raises_when_the_server_is_gone() -> None:
    """Otherwise `status --watch` would keep showing an outdated table."""

    class Gone:
        async def list(self, *_: Any, fields: str) -> None:
            raise ConnectionFailed("the server", "connection refused")

    with pytest.raises(ConnectionFailed):
        async with asyncio.timeout(30):
            await anext(changes(Gone(), ""))  # type: ignore[arg-type]
