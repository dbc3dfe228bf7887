"""Watch resources for `moorage wait` and `moorage status --watch`."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from moorage.core.meta import JsonObject, Key, ResourceType
    from moorage.kube.client import Client


async def changes(client: Client, namespace: str) -> AsyncIterator[None]:
    """Yield whenever a Moorage resource changes. An empty namespace means all. Raises WireError if a watch fails."""
    from moorage.app.systems import KINDS
    from moorage.kube.errors import Forbidden, NotFound

    woken = asyncio.Event()

    async def follow(resource: ResourceType) -> None:
        try:
            async for _ in objects(client, resource, namespace):
                woken.set()
        except (Forbidden, NotFound):
            return  # keep watching the other kinds
        finally:
            woken.set()

    tasks = [asyncio.create_task(follow(kind.resource)) for kind in KINDS]
    try:
        while True:
            await woken.wait()
            woken.clear()
            for task in tasks:
                if task.done():
                    task.result()
            yield
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def objects(
    client: Client, resource: ResourceType, namespace: str, fields: str = ""
) -> AsyncIterator[tuple[JsonObject | None, bool]]:
    """Yield (object, exists) for each current object and each change, or (None, False) for an empty list."""
    from moorage.kube.errors import Expired

    while True:
        listing = await client.list(resource, namespace, fields=fields)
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
            continue


async def until(client: Client, resource: ResourceType, key: Key) -> AsyncIterator[JsonObject | None]:
    """Yield each state of one object, or None while it does not exist."""
    async for obj, exists in objects(client, resource, key.namespace, f"metadata.name={key.name}"):
        yield obj if exists else None
