"""Feed reflectors from the store of an embedded API server that runs in the same event loop.

A test that reconciles explicitly starts each step with empty caches. Over HTTP, the list request and the watch
connection for each kind would cost more than the reconcile.
"""

import asyncio

from moorage.apiserver.views import bytes_of
from moorage.core import json as wire
from moorage.kube.client import Listing
from moorage.kube.watch import WatchEvent


class StoreReader:
    """Lists and watches one served type in all namespaces. Every other request goes to `client`."""

    def __init__(self, client, server, served):
        self._client = client
        self._server = server
        self._served = served
        self._collection = server.watch_cache.collections[served.storage]

    def __getattr__(self, name):
        return getattr(self._client, name)

    async def pages(self, _scope):
        items = tuple(map(self._read, self._collection.select("")))
        yield Listing(items, str(self._server.watch_cache.revision))

    async def watch_scope(self, _scope, since):
        assert int(since) == self._server.watch_cache.revision, "a change fell between the list and the watch"

        changes = asyncio.Queue()
        self._collection.watchers.append(changes.put_nowait)
        try:
            while change := await changes.get():
                yield WatchEvent(change.type, self._read(change.entry))
        finally:
            self._collection.watchers.remove(changes.put_nowait)

    def _read(self, entry):
        return wire.loads(bytes_of(self._server.api.registry, self._served, entry))
