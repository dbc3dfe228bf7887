"""The work queue loop shared by the node's controllers. Failed keys are retried with backoff."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial

import structlog

from moorage.core.errors import MoorageError
from moorage.core.meta import JsonObject, Key, ResourceType, controller_of, key_of
from moorage.kube.errors import Conflict
from moorage.node.api import Api
from moorage.process.supervision import restarting
from moorage.runtime.queue import Queue

_log = structlog.get_logger("moorage.node")

Reconcile = Callable[[Api, JsonObject], Awaitable[float | None]]
"""Reconciles an object and returns a requeue delay in seconds, or None."""


@dataclass(slots=True)
class Controller:
    """A reconcile function and its watches.

    `children` are the types that this kind owns. `gone` is called with the key of a deleted object.
    """

    resource: ResourceType
    reconcile: Reconcile
    children: tuple[ResourceType, ...] = ()
    resync: float = 300.0
    gone: Callable[[Key], Awaitable[None]] | None = None
    queue: Queue = field(default_factory=Queue)

    def connect(self, api: Api) -> None:
        """Subscribe to changes of the kind and its children."""
        api.reflectors[self.resource].subscribe(self._own)
        for child in self.children:
            api.reflectors[child].subscribe(self._child)

    async def run(self, api: Api) -> None:
        while (key := await self.queue.get()) is not None:
            try:
                await self._one(api, key)
            finally:
                self.queue.done(key)

    def _own(self, old: JsonObject | None, new: JsonObject | None) -> None:
        self.queue.add(key_of(new or old or {}))

    def _child(self, old: JsonObject | None, new: JsonObject | None) -> None:
        for obj in (old, new):
            owner = controller_of(obj) if obj else None
            if owner is not None and owner.kind == self.resource.kind:
                self.queue.add(owner.key)

    async def _one(self, api: Api, key: Key) -> None:
        obj = api.get(self.resource, key)
        try:
            if obj is None:
                if self.gone is not None:
                    await self.gone(key)
                self.queue.forget(key)
                return
            after = await self.reconcile(api, obj)
        except Conflict:
            self.queue.retry(key)
        except MoorageError as error:
            delay = self.queue.retry(key)
            _log.warning("reconcile failed", kind=self.resource.kind, key=str(key), error=str(error), again=delay)
        except Exception:  # noqa: BLE001  one object's bug must not stop the controller
            self.queue.retry(key)
            _log.exception("unexpected error in a reconcile", kind=self.resource.kind, key=str(key))
        else:
            self.queue.forget(key)
            self.queue.add_after(key, min(after, self.resync) if after is not None else self.resync)


async def run_all(api: Api, controllers: list[Controller]) -> None:
    async with asyncio.TaskGroup() as group:
        for controller in controllers:
            group.create_task(restarting(partial(controller.run, api)), name=f"node-{controller.resource.plural}")
