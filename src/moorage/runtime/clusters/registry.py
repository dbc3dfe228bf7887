"""Connect to registered target clusters on demand. Nothing is watched until a resource names one."""

import asyncio
import itertools
import random
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from prometheus_client import Gauge

from moorage.core.errors import InputError, MoorageError
from moorage.core.meta import JsonObject, Key, Ref, ResourceType, key_of
from moorage.kube.resources import SECRETS
from moorage.process.supervision import supervise
from moorage.runtime.context import ReconcileContext
from moorage.runtime.lazy_cache import RETENTION
from moorage.runtime.reflector import Reflector
from moorage.runtime.spec import ControllerSpec

from .link import RETRY, Link, Management
from .placement import REMOTE_CHILDREN, Unavailable
from .registration import LABEL, connection_of, kubeconfig_for, lacks_namespaces

_User = tuple[ResourceType, Key]


@dataclass
class _Target:
    """One namespace of one cluster, and the resources that use it."""

    users: set[_User] = field(default_factory=set)
    kubeconfig: bytes = field(default=b"", repr=False)
    refusal: Unavailable = field(default_factory=Unavailable)
    is_closed: bool = False
    """Whether only the resources that run there already may use it."""
    link: Link | None = None
    task: asyncio.Task[None] | None = None


class Clusters:
    """The target clusters of one leadership term. `namespace` holds their registrations."""

    def __init__(
        self,
        ctx: ReconcileContext,
        specs: Sequence[ControllerSpec[Any, Any]],
        namespace: str,
        up: Gauge,
        retention: float = RETENTION,
    ) -> None:
        self.listeners: list[Callable[[ReconcileContext], None]] = []
        """Called with the context of each new connection, to subscribe to its caches."""
        self._ctx = ctx
        self._namespace = namespace
        self._up = up
        self._management = Management(ctx, [spec for spec in specs if spec.placement], self._may_own, retention)
        self._registrations: Reflector | None = None
        self._unreadable = Unavailable()
        self._targets: dict[tuple[str, str], _Target] = {}
        self._used: dict[_User, tuple[str, str]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._closed_owners: dict[_User, str] = {}

    def resolve(self, rt: ResourceType, key: Key, cluster: str, *, is_placed: bool) -> ReconcileContext | Unavailable:
        """Return the context for a resource's target without waiting. The resource is enqueued when that changes."""
        place = (cluster, key.namespace)
        if self._used.get((rt, key)) != place:
            self.release(rt, key)
            self._used[rt, key] = place
            self._targets.setdefault(place, _Target()).users.add((rt, key))
            self._update(place)
        target = self._targets[place]
        state = target.refusal if target.link is None else target.link.state
        self._up.labels(*place).set(isinstance(state, ReconcileContext))

        if target.link is not None and target.is_closed and not is_placed:
            registration = Key(self._namespace, cluster)
            fix = f"Ask an administrator to add it, with the value {key.namespace}"
            return Unavailable(str(InputError(f"Secret {registration}", "key namespaces is missing", fix)))
        return state

    def release(self, rt: ResourceType, key: Key) -> None:
        """Forget a resource, and disconnect if it was the last on its target."""
        place = self._used.pop((rt, key), None)
        if place is None:
            return
        self._closed_owners.pop((rt, key), None)
        target = self._targets[place]
        target.users.discard((rt, key))
        if not target.users:
            _disconnect(self._targets.pop(place))
            self._up.remove(*place)

    def refuse_children(self, rt: ResourceType, owner: Ref) -> None:
        """Stop other controllers from creating children of an owner whose children are being deleted."""
        self._closed_owners[rt, owner.key] = owner.uid

    async def close(self) -> None:
        self._up.clear()
        tasks = tuple(self._tasks)
        for target in self._targets.values():
            _disconnect(target)
        for task in tasks:
            if not task.cancelling():
                task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _may_own(self, owner: Ref) -> bool:
        cache = self._ctx.cache
        rt = next((rt for rt in cache.types if (rt.api_version, rt.kind) == (owner.api_version, owner.kind)), None)
        if rt is None or self._closed_owners.get((rt, owner.key)) == owner.uid:
            return False
        meta = (cache.get(rt, owner.key) or {}).get("metadata", {})
        return meta.get("uid") == owner.uid and REMOTE_CHILDREN in (meta.get("finalizers") or ())

    def _update(self, place: tuple[str, str]) -> None:
        """Connect, reconnect or disconnect, as the registration says."""
        (cluster, namespace), target = place, self._targets[place]

        if self._registrations is None:
            self._registrations = Reflector(
                self._ctx.client, SECRETS, namespace=self._namespace, labels=f"{LABEL}=true"
            )
            self._supervise(partial(self._watch, self._registrations), "cluster-registrations")

        if not self._registrations.synced.is_set():
            target.refusal = self._unreadable
            return

        key = Key(self._namespace, cluster)
        registration = self._registrations.get(key)
        target.is_closed = registration is None or lacks_namespaces(registration)

        try:
            kubeconfig = kubeconfig_for(namespace, key, registration)
            if target.link is not None and kubeconfig == target.kubeconfig:
                return
            connection = connection_of(key, kubeconfig)
        except InputError as error:
            _disconnect(target)
            target.refusal = Unavailable(str(error))
            return

        _disconnect(target)
        target.kubeconfig, target.link = kubeconfig, Link(self._management, cluster, namespace, self._link_changed)
        target.task = self._supervise(partial(target.link.run, connection), f"cluster-{cluster}")

    async def _watch(self, registrations: Reflector) -> None:
        """Follow the registrations. A reflector only logs its errors, so access is checked first."""
        for failures in itertools.count():
            try:
                await self._ctx.client.list(SECRETS, self._namespace, fields="metadata.name=moorage-access-check")
                break
            except MoorageError as error:
                self._unreadable = Unavailable(f"the registrations cannot be read: {error}")
                self._update_all()
            await asyncio.sleep(RETRY.delay(failures, random.random()))  # noqa: S311
        self._supervise(registrations.run, "cluster-registrations-reflector")
        self._supervise(partial(self._subscribe, registrations), "cluster-registrations")

    async def _subscribe(self, registrations: Reflector) -> None:
        await registrations.synced.wait()
        registrations.subscribe(self._registration_changed)
        self._update_all()

    def _registration_changed(self, old: JsonObject | None, new: JsonObject | None) -> None:
        self._update_all(key_of(new or old or {}).name)

    def _update_all(self, cluster: str | None = None) -> None:
        for place, target in self._targets.items():
            if cluster in (None, place[0]):
                self._update(place)
                self._enqueue_users(target)

    def _link_changed(self, link: Link) -> None:
        target = self._targets.get((link.cluster, link.namespace))
        if target is None or target.link is not link:
            return
        if isinstance(link.state, ReconcileContext):
            for listener in self.listeners:
                listener(link.state)
        self._enqueue_users(target)

    def _enqueue_users(self, target: _Target) -> None:
        for rt, key in target.users:
            self._ctx.enqueue(rt, key)

    def _supervise(self, work: Callable[[], Awaitable[None]], name: str) -> asyncio.Task[None]:
        task = supervise(work, name)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task


def _disconnect(target: _Target) -> None:
    if target.task is not None:
        target.task.cancel()
    target.link = target.task = None
