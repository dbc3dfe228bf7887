"""Run the caches, controllers, webhooks and leader election of one operator process.

Every replica fills its caches, so that admission can check for conflicts and a new leader starts warm. Only the leader
runs controllers, and it lists everything again first, because its watches may have fallen behind.
"""

import asyncio
import contextlib
import math
import socket
import uuid
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import structlog
from aiohttp import web

from moorage.core.addresses import Network
from moorage.core.meta import JsonObject, Key, ResourceType, key_of
from moorage.http.resolver import ServiceResolver
from moorage.http.sessions import Sessions
from moorage.kube.client import Client
from moorage.kube.resources import SERVICES
from moorage.process.supervision import restarting
from moorage.schema.review import Admission

from . import health
from .clusters.placement import CLUSTERS_NAMESPACE, is_built_in
from .clusters.registry import Clusters
from .context import Caches, ReconcileContext
from .controller import Controller, Pace
from .events import Recorder
from .lazy_cache import LazyReflector
from .lease import Election, Terms
from .metrics import Metrics
from .probes import INTERVAL, Prober
from .reflector import Reflector
from .serving import Listener
from .spec import ControllerSpec
from .tasks import background, first_of
from .webhook.handler import serve
from .webhook.review import Handler, Webhooks
from .webhook.server import AdmissionServer, CertificateSource, Files
from .webhook_trust import TrustCheck

_log = structlog.get_logger("moorage.operator")


@dataclass(frozen=True, slots=True)
class Leadership:
    """Leader election settings. An empty `identity` is generated from the host name."""

    lease: Key = Key("moorage-system", "moorage")  # noqa: RUF009  frozen
    identity: str = ""
    terms: Terms = Terms()  # noqa: RUF009  frozen


@dataclass(frozen=True, slots=True)
class WebhookServing:
    bind: str
    source: CertificateSource
    period: float = 10.0


@dataclass(frozen=True, slots=True)
class Options:
    """Operator settings.

    Args:
        namespace: watch only this namespace; empty means all.
        local: one-machine mode, in which the operator resolves Service names itself.
        published: see `ReconcileContext`.
        leadership: None if this is the only replica.
        health_bind, metrics_bind: listen addresses; empty means off. Equal addresses share a listener.
        admissions: rules for the webhooks and for `Operator.handlers`.
        webhooks: None if this process serves no webhooks.
        grace: seconds for running reconciles to finish at shutdown.
        allowed: private networks from which metadata may be fetched.
        clusters_namespace: holds the Secrets that register target clusters.
        shutdown_delay: seconds for which the webhooks are still served after a stop, while traffic moves away.
        probe_interval: seconds between the checks of whether a resource works.
    """

    namespace: str = ""
    local: bool = False
    pace: Pace = Pace()  # noqa: RUF009  frozen
    leadership: Leadership | None = None
    health_bind: str = ""
    metrics_bind: str = ""
    admissions: Sequence[Admission] = ()
    webhooks: WebhookServing | None = None
    grace: float = 25.0
    allowed: tuple[Network, ...] = ()
    clusters_namespace: str = CLUSTERS_NAMESPACE
    shutdown_delay: float = 0.0
    published: Mapping[tuple[Key, str], str] = field(default_factory=dict)
    probe_interval: float = INTERVAL


_OPTIONS = Options()
_CONFLICT_INDEX = "meeting-siblings"
"""Index of objects that may conflict, by namespace and `Admission.meets` value."""


def _conflict_keys(meets: Callable[[JsonObject], Iterable[str]], obj: JsonObject) -> Iterable[str]:
    namespace = obj["metadata"].get("namespace", "")
    return [f"{namespace}/{value}" for value in meets(obj)]


@dataclass
class Operator:
    """Runs controllers against one API server. The caller opens and closes `client`."""

    specs: Sequence[ControllerSpec[Any, Any]]
    client: Client
    options: Options = _OPTIONS
    metrics: Metrics = field(default_factory=Metrics)
    cache: Caches = field(init=False)
    ctx: ReconcileContext = field(init=False)
    controllers: dict[str, Controller] = field(default_factory=dict, init=False)
    working: asyncio.Event = field(default_factory=asyncio.Event, init=False)
    _reflectors: dict[ResourceType, Reflector] = field(default_factory=dict, init=False)
    _election: Election | None = field(init=False)
    _admission: AdmissionServer | None = field(default=None, init=False)
    _trust: TrustCheck | None = field(default=None, init=False)
    _stop: asyncio.Event = field(default_factory=asyncio.Event, init=False)

    def __post_init__(self) -> None:
        self._election = self._candidate(self.options.leadership)
        self._reflectors = {rt: self._reflector(rt) for rt in self._cached_types()}
        required = set(self._cached_types(with_optional=False))
        for rt, reflector in self._reflectors.items():
            reflector.is_optional = rt not in required
            reflector.on_failure = self.metrics.watch_observer(rt.group_resource)
        for spec in self.specs:
            for index in spec.indices:
                self._reflectors[index.resource].add_index(index.name, index.values, declared=index.declared)
        for item in self.options.admissions:
            if item.meets is not None:
                conflict_keys = partial(_conflict_keys, item.meets)
                self._reflectors[item.kind.resource].add_index(_CONFLICT_INDEX, conflict_keys, declared=True)
        self.cache = Caches(self._reflectors)
        self.ctx = ReconcileContext(
            self.client.fenced(self._leads, self._left),
            self.cache,
            self._sessions(),
            local=self.options.local,
            published=self.options.published,
            leading=self._may_write,
            probes=Prober(self.options.probe_interval),
        )
        self.client.observe(self.metrics.client_observer(self.client.connection.server.partition("//")[2]))

    def _sessions(self) -> Sessions:
        resolver = ServiceResolver(self._cluster_ip) if self.options.local else None
        return Sessions(resolver=resolver, fence=self._may_write, allowed=self.options.allowed)

    def _cached_types(self, *, with_optional: bool = True) -> Iterable[ResourceType]:
        for spec in self.specs:
            yield spec.kind.resource
            used = (*(watch.resource for watch in spec.watches), *(index.resource for index in spec.indices))
            yield from (rt for rt in used if with_optional or rt not in spec.optional_types)
        yield from (item.kind.resource for item in self.options.admissions)
        if self.options.local:
            yield SERVICES

    def _reflector(self, rt: ResourceType) -> Reflector:
        options = self.options
        if not is_built_in(rt.group) or (options.local and rt == SERVICES):  # the resolver cannot wait for a load
            return Reflector(self.client, rt, namespace=options.namespace)
        groups = {spec.kind.group for spec in self.specs}
        return LazyReflector(
            self.client, rt, namespace=options.namespace, own_groups=groups, retention=options.pace.retention
        )

    def handlers(self) -> dict[str, Handler]:
        """Admission handlers by webhook path, for an API server in this process."""
        return dict(Webhooks(self.options.admissions, self.siblings, allowed=self.options.allowed).handlers())

    def siblings(
        self, rt: ResourceType, namespace: str, shared: Collection[str] | None = None, /
    ) -> Sequence[JsonObject]:
        """List a namespace's cached objects: all, or those with one of the `shared` index values."""
        if not self.cache.holds(rt):
            return ()
        if shared is None:
            return self.cache.list(rt, namespace)
        values = [f"{namespace}/{value}" for value in shared]
        found = {id(obj): obj for value in values for obj in self.cache.list(rt, index=_CONFLICT_INDEX, value=value)}
        return tuple(found.values())

    def _cluster_ip(self, namespace: str, name: str) -> str | None:
        service = self.cache.get(SERVICES, Key(namespace, name))
        address = ((service or {}).get("spec") or {}).get("clusterIP") or ""
        return None if address in ("", "None") else str(address)

    def _may_write(self) -> None:
        """Check leadership and the client's own fence before a write to any server."""
        self.client.check_write()
        self._leads()

    def _left(self) -> float:
        return math.inf if self._election is None else self._election.left()

    def _leads(self) -> None:
        if self._election is not None:
            self._election.check()

    async def run(self, stop: asyncio.Event) -> None:
        """Run until `stop` is set, then finish the running reconciles and release the Lease.

        The caches and webhooks keep running until `shutdown_delay` has passed since the stop.

        Raises:
            ExternalError: an address cannot be bound.
        """
        self._stop = stop
        async with contextlib.AsyncExitStack() as stack:
            stack.push_async_callback(lambda: self.ctx.http.close())  # each term has its own
            for listener in self._listeners():
                await listener.start()
                stack.push_async_callback(listener.stop)
            if self.options.webhooks is not None:
                self._admission = self._admission_server(self.options.webhooks)
                await stack.enter_async_context(background(restarting(self._admission.run), "admission"))
            for rt, reflector in self._reflectors.items():
                await stack.enter_async_context(background(restarting(reflector.run), f"reflector-{rt.plural}"))
            async with background(self._drain(stop), "drain", endless=False) as drained:
                await self._lead(stop)
                await drained

    async def _drain(self, stop: asyncio.Event) -> None:
        """Wait for the API server to stop calling this replica, which it learns only after the signal was sent."""
        await stop.wait()
        if self._admission is not None and self._admission.serving:
            await asyncio.sleep(self.options.shutdown_delay)

    async def _lead(self, stop: asyncio.Event) -> None:
        """Run the controllers whenever this process leads."""
        await first_of(stop.wait(), self._synced())
        if stop.is_set():  # with unsynced caches, a reconcile would take existing objects for missing
            return

        if self._election is None:
            await self._work(stop.wait())
            return

        election = self._election
        self.metrics.leading.labels(election.key.name).set(0)
        while not stop.is_set():
            try:
                await first_of(stop.wait(), election.acquire())
                if election.leading:
                    await self._term(election, stop)
            finally:
                lapse = asyncio.sleep(election.left())  # an expired Lease needs no release
                await first_of(election.release(), lapse)

            head_start = asyncio.sleep(2 * election.terms.retry)  # for a replica that works better
            await first_of(stop.wait(), head_start)

    async def _term(self, election: Election, stop: asyncio.Event) -> None:
        """Lead for one term, renewing the Lease until the last reconcile has finished."""
        gauge = self.metrics.leading.labels(election.key.name)

        async with (
            background(election.hold(), "lease", endless=False) as holding,
            background(first_of(stop.wait(), asyncio.shield(holding)), "term", endless=False) as ended,
            background(self._relist(), "relist", endless=False) as relisted,
        ):
            await first_of(asyncio.shield(relisted), asyncio.shield(ended))
            if ended.done() or not relisted.result():
                return

            gauge.set(1)
            try:
                await self._work(ended)
            finally:
                gauge.set(0)

        # The controllers keep what they read from other servers with the sessions, and the next leader outdates it.
        await self.ctx.http.close()
        self.ctx.http = self._sessions()

    async def _relist(self) -> bool:
        """Make every cache at least as new as the Lease, and return whether that worked.

        An older cache could restore access that the previous leader removed.
        """
        self.client.close_idle_connections()

        results = await asyncio.gather(*(reflector.relist() for reflector in self._reflectors.values()))
        failed = [rt.group_resource for rt, worked in zip(self._reflectors, results, strict=True) if not worked]
        if failed:
            _log.warning("releasing the lease, because a list failed", resources=failed)
        return not failed

    async def _synced(self) -> None:
        for reflector in self._reflectors.values():
            await reflector.synced.wait()

    def _candidate(self, leadership: Leadership | None) -> Election | None:
        if leadership is None:
            return None
        identity = leadership.identity or f"{socket.gethostname()}_{uuid.uuid4()}"
        return Election(self.client, leadership.lease, identity, leadership.terms)

    async def _work(self, until: Awaitable[Any]) -> None:
        """Run all controllers until `until` completes. Their writes stay fenced while they stop."""
        recorder = Recorder(self.ctx.client, "moorage", dropped=lambda c: self.metrics.events_dropped.labels(c).inc())
        clusters = Clusters(
            self.ctx,
            self.specs,
            self.options.clusters_namespace,
            self.metrics.target_cluster_up,
            self.options.pace.retention,
        )
        async with background(restarting(recorder.run), "events"):
            for spec in self.specs:
                controller = Controller(
                    spec,
                    self.ctx,
                    self.metrics,
                    record_event=recorder.record,
                    pace=self.options.pace,
                    clusters=clusters,
                )
                self.controllers[spec.name] = controller
                controller.start()
                if self._election is not None and self._election.has_late_requests:
                    controller.expect_late_requests([key_of(obj) for obj in self.cache.list(spec.kind.resource)])
            self.working.set()
            try:
                await until
            finally:
                self.working.clear()
                grace = self.options.grace if self._election is None or self._election.leading else 0.0
                await asyncio.gather(*(item.stop(grace) for item in self.controllers.values()))
                has_late_requests = await self.ctx.late_requests.stop()
                if self._election is not None:
                    self._election.has_late_requests = has_late_requests
                self.ctx.probes.stop()
                await clusters.close()
                await recorder.drain()

    def _listeners(self) -> list[Listener]:
        options = self.options
        text: Callable[[], bytes] = self.metrics.text
        if options.health_bind and options.health_bind == options.metrics_bind:
            return [Listener(health.app(ready=self._checks(), metrics=text), options.health_bind)]
        found = []
        if options.health_bind:
            found.append(Listener(health.app(ready=self._checks()), options.health_bind))
        if options.metrics_bind:
            found.append(Listener(health.app(ready={}, metrics=text), options.metrics_bind))
        return found

    def _checks(self) -> dict[str, health.Check]:
        return {"caches": self._caches_ready, "webhooks": self._webhooks_ready}

    def _caches_ready(self) -> str:
        late = [rt.group_resource for rt, item in self._reflectors.items() if not item.synced.is_set()]
        return f"not listed yet: {', '.join(sorted(late))}" if late else ""

    def _webhooks_ready(self) -> str:
        if self.options.webhooks is None:
            return ""
        if self._stop.is_set():
            return "shutting down"
        if self._admission is None or not self._admission.serving:
            return "no certificate yet"
        return "" if self._trust is None else self._trust.problem

    def _admission_server(self, webhooks: WebhookServing) -> AdmissionServer:
        def counted(path: str, status: int) -> None:
            self.metrics.reviews.labels(path, str(status)).inc()

        app = serve(self.options.admissions, self.siblings, allowed=self.options.allowed, counted=counted)

        async def respond(request: web.BaseRequest) -> web.StreamResponse:
            response = await app(request)
            if self._stop.is_set():  # a kept-alive connection would still lead here after the Service has dropped us
                response.force_close()
            return response

        if isinstance(webhooks.source, Files):  # our own CA is injected before its certificate is served
            self._trust = TrustCheck(webhooks.source, self.client)
        return AdmissionServer(respond, webhooks.bind, self._trust or webhooks.source, period=webhooks.period)
