"""Watch resources for `moorage wait` and `moorage status --watch`."""

import asyncio
import random
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING

from moorage.core.backoff import Backoff

if TYPE_CHECKING:
    from moorage.core.meta import JsonObject, Key, ResourceType
    from moorage.kube.client import Client


OnLost = Callable[[Exception], None]
"""Called for each failed attempt while the server is away."""
_RECONNECT = Backoff(base=0.2, cap=3.0, jitter=0.5)


def _ignore(_error: Exception) -> None:
    pass


async def changes(client: Client, namespace: str, on_lost: OnLost = _ignore) -> AsyncGenerator[None]:
    """Yield whenever a Moorage resource changes, and after reconnecting. An empty namespace means all.

    Raises TransportError if the server is unreachable at the start.
    """
    from moorage.app.systems import KINDS
    from moorage.kube.errors import Forbidden, NotFound

    changed = asyncio.Event()

    async def follow(resource: ResourceType) -> None:
        try:
            async for _ in objects(client, resource, namespace, on_lost=on_lost):
                changed.set()
        except Forbidden, NotFound:
            return  # keep watching the other kinds
        finally:
            changed.set()

    tasks = [asyncio.create_task(follow(kind.resource)) for kind in KINDS]
    try:
        while True:
            await changed.wait()
            changed.clear()
            for task in tasks:
                if task.done():
                    task.result()
            yield
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def objects(
    client: Client, resource: ResourceType, namespace: str, fields: str = "", on_lost: OnLost = _ignore
) -> AsyncIterator[tuple[JsonObject | None, bool]]:
    """Yield (object, exists) for each current object and each change, or (None, False) for an empty list.

    Once the first list has succeeded, this outlasts a restart of the server and then lists again.
    """
    from moorage.kube.errors import ConnectionFailed, Expired, ServerError, TooManyRequests

    read = partial(client.list, resource, namespace, fields=fields)
    listing = await read()
    while True:
        for item in listing.items:
            yield item, True
        if not listing.items:
            yield None, False
        since = listing.resource_version
        try:
            while True:
                async for event in client.watch(resource, namespace, since=since, fields=fields):
                    since = event.resource_version or since
                    if event.type != "BOOKMARK":
                        yield event.object, event.type != "DELETED"
        except Expired:
            pass
        except (ConnectionFailed, ServerError, TooManyRequests) as error:
            on_lost(error)
            await asyncio.sleep(_RECONNECT.base)
        listing = await retrying(read, on_lost)


async def retrying[T](read: Callable[[], Awaitable[T]], on_lost: OnLost) -> T:
    """Repeat a read that has worked before. A starting server may refuse it until it has loaded its roles and CRDs."""
    from moorage.kube.errors import ApiError, ConnectionFailed

    failures = 0
    while True:
        try:
            return await read()
        except (ConnectionFailed, ApiError) as error:
            on_lost(error)
        await asyncio.sleep(_RECONNECT.delay(failures, random.random()))  # noqa: S311
        failures += 1


async def until(
    client: Client, resource: ResourceType, key: Key, on_lost: OnLost = _ignore
) -> AsyncGenerator[JsonObject | None]:
    """Yield each state of one object, or None while it does not exist."""
    async for obj, exists in objects(client, resource, key.namespace, f"metadata.name={key.name}", on_lost):
        yield obj if exists else None
