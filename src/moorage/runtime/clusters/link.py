"""Keep the caches and clients for one namespace of one target cluster.

Caching per namespace lets a namespaced Role suffice on the target. After a failure the caches are discarded and filled
again, so a reconcile never mistakes an unlisted object for an absent one.
"""

import asyncio
import contextlib
import itertools
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import structlog

from moorage.core.backoff import Backoff
from moorage.core.errors import MoorageError
from moorage.core.meta import Ref, ResourceType
from moorage.kube.config import Connection
from moorage.process.supervision import restarting
from moorage.runtime.context import Caches, ReconcileContext
from moorage.runtime.lazy_cache import LazyReflector
from moorage.runtime.reflector import Reflector
from moorage.runtime.spec import ControllerSpec
from moorage.runtime.tasks import background, first_of

from .client import TargetClient
from .placement import Unavailable, is_built_in
from .proxy import ProxiedHttp

RETRY: Final = Backoff(base=0.2, cap=15.0, jitter=0.2)
_SYNC_TIMEOUT: Final = 60.0
_log = structlog.get_logger("moorage.clusters")


@dataclass(frozen=True, slots=True)
class Management:
    """The operator's side of every link. `specs` are the controllers that have a placement."""

    ctx: ReconcileContext
    specs: Sequence[ControllerSpec[Any, Any]]
    may_own: Callable[[Ref], bool]
    retention: float

    @property
    def own_groups(self) -> frozenset[str]:
        return frozenset(rt.group for rt in self.ctx.cache.types if not is_built_in(rt.group))

    @property
    def types(self) -> tuple[ResourceType, ...]:
        used = [watch.resource for spec in self.specs for watch in spec.watches]
        used += [index.resource for spec in self.specs for index in spec.indices]
        return tuple(rt for rt in dict.fromkeys(used) if is_built_in(rt.group))


class Link:
    """`changed` is called whenever `state` changes."""

    def __init__(self, management: Management, cluster: str, namespace: str, changed: Callable[[Link], None]) -> None:
        self.cluster = cluster
        self.namespace = namespace
        self.state: ReconcileContext | Unavailable = Unavailable()
        self._management = management
        self._changed = changed

    async def run(self, connection: Connection) -> None:
        """Stay connected until cancelled. A lost connection counts as a problem only once reconnecting fails."""
        while True:
            for failures in itertools.count():
                problem = await self._attempt(connection)
                self._set(Unavailable(problem))
                await asyncio.sleep(RETRY.delay(failures, random.random()))  # noqa: S311
                if not problem:
                    break

    async def _attempt(self, connection: Connection) -> str:
        """Return why connecting failed, or "" once an established connection is lost."""
        try:
            await self._serve(connection)
        except (MoorageError, TimeoutError) as error:
            return str(error) or f"its objects were not listed within {_SYNC_TIMEOUT:.0f} s"
        except Exception:  # noqa: BLE001  an unexpected response must not stop the retries
            _log.exception("unexpected error on a target cluster", cluster=self.cluster)
            return "an unexpected error occurred; see the operator's log"
        return ""

    async def _serve(self, connection: Connection) -> None:
        home = self._management.ctx
        lost = asyncio.Event()
        own_groups = self._management.own_groups

        async with contextlib.AsyncExitStack() as stack:
            client = TargetClient(
                connection, home.client, own_groups=own_groups, may_own=self._management.may_own, lost=lost.set
            )
            await stack.enter_async_context(client)
            http = ProxiedHttp(connection, home.leading)
            stack.push_async_callback(http.close)

            reflectors = self._reflectors(client)
            async with asyncio.timeout(_SYNC_TIMEOUT):
                for rt in reflectors:
                    await client.check_access(rt, self.namespace)
                for rt, reflector in reflectors.items():
                    name = f"{self.cluster}-{rt.plural}"
                    await stack.enter_async_context(background(restarting(reflector.run), name))
                await first_of(lost.wait(), _synced(*reflectors.values()))

            if lost.is_set():
                return

            fenced = client.fenced(home.client.check_write, home.client.time_left)
            cache = self._caches(reflectors)
            self._set(replace(home, client=fenced, cache=cache, cluster=self.cluster, proxy=http))

            await lost.wait()
            self._set(Unavailable())

    def _reflectors(self, client: TargetClient) -> dict[ResourceType, Reflector]:
        groups = self._management.own_groups
        retention = self._management.retention
        found: dict[ResourceType, Reflector] = {
            rt: LazyReflector(client, rt, namespace=self.namespace, own_groups=groups, retention=retention)
            for rt in self._management.types
        }
        for spec in self._management.specs:
            for index in spec.indices:
                if index.resource in found:
                    found[index.resource].add_index(index.name, index.values, declared=index.declared)
        return found

    def _caches(self, reflectors: dict[ResourceType, Reflector]) -> Caches:
        home = self._management.ctx.cache
        cache = Caches({rt: home.reflector(rt) for rt in home.types if not is_built_in(rt.group)} | reflectors)
        cache.writing = home.writing
        return cache

    def _set(self, state: ReconcileContext | Unavailable) -> None:
        if state == self.state:
            return
        self.state = state
        if isinstance(state, ReconcileContext):
            _log.info("target cluster connected", cluster=self.cluster, namespace=self.namespace)
        elif state.problem:
            _log.warning("target cluster unavailable", cluster=self.cluster, error=state.problem)
        self._changed(self)


async def _synced(*reflectors: Reflector) -> None:
    for reflector in reflectors:
        await reflector.synced.wait()
