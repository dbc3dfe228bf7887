"""Connect to a project's cloud, and share what is read from it among all of its projects."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Hashable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, Final
from urllib.parse import urlsplit

from moorage.core.cluster_domain import service_of
from moorage.core.meta import JsonObject, is_terminating, key_of
from moorage.http.client import Sender
from moorage.keystone.connection import deployed, external
from moorage.keystone.connection.address import auth_url_fault
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import (
    API_NOT_READY,
    NO_CREDENTIAL,
    NO_KEYSTONE,
    is_external,
    keystone_id,
    keystone_key,
    keystone_type,
)
from moorage.keystone.types.external import KIND as EXTERNAL
from moorage.keystone.types.external import ExternalKeystone
from moorage.openstack.identity.catalog import Endpoint, in_use, read_catalog, request
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import NotConnected, Unreachable
from moorage.runtime.context import ReconcileContext

SHARED_FOR: Final = timedelta(seconds=60)
"""How long projects that are Ready share a list."""
FRESH_FOR: Final = timedelta(seconds=2)
"""How long projects that are edited or waiting share one, so that applying a whole folder reads it only a few times."""
_OUTAGE: Final = timedelta(seconds=15)


@dataclass
class Reads:
    """The latest reads from one cloud, and the services that did not respond."""

    outages: dict[str, tuple[datetime, Unreachable]] = field(default_factory=dict)
    _values: dict[Hashable, tuple[datetime, Any]] = field(default_factory=dict)
    _locks: dict[Hashable, asyncio.Lock] = field(default_factory=lambda: defaultdict(asyncio.Lock))

    async def get[Value](
        self, what: Hashable, since: datetime, now: datetime, read: Callable[[], Awaitable[Value]]
    ) -> Value:
        """Return a value that was read after `since`. Concurrent callers share one read."""
        async with self._locks[what]:
            if what not in self._values or self._values[what][0] < since:
                self._values[what] = (now, await read())

            value: Value = self._values[what][1]
            return value

    def peek(self, what: Hashable) -> Any:
        return self._values.get(what, (None, None))[1]

    def update(self, what: Hashable, value: object) -> None:
        """Store the result of a write, without extending the lifetime."""
        if what in self._values:
            self._values[what] = (self._values[what][0], value)

    def forget(self, what: Hashable) -> None:
        self._values.pop(what, None)


class AllReads(defaultdict[str, Reads]):
    """The reads of each cloud, by `keystone_id`."""

    def __init__(self) -> None:
        super().__init__(Reads)


@dataclass(frozen=True)
class Cloud:
    """A Keystone's administrator, and the services in its catalog. Failed requests raise an IdentityError."""

    ctx: ReconcileContext
    identity: Identity
    reads: Reads
    namespace: str
    keystone: ExternalKeystone | None = None
    """None if Moorage deploys it."""

    @property
    def _is_in_cluster(self) -> bool:
        """Whether the internal addresses apply. A plan for a deployed Keystone runs outside its cluster."""
        return self.keystone is None and not self.ctx.is_command

    async def shared[Value](self, what: Hashable, max_age: timedelta, read: Callable[[], Awaitable[Value]]) -> Value:
        now = self.ctx.now()
        return await self.reads.get(what, now - max_age, now, read)

    async def catalog(self, max_age: timedelta) -> list[Endpoint]:
        """List all that is registered, including what is disabled."""
        is_internal = None if self.keystone else self._is_in_cluster
        return await self.shared("catalog", max_age, lambda: read_catalog(self.identity, prefers_internal=is_internal))

    async def endpoints(self, max_age: timedelta) -> list[Endpoint]:
        return in_use(await self.catalog(max_age))

    async def call(self, endpoint: Endpoint, method: str, target: str, body: JsonObject | None = None) -> JsonObject:
        """Send a request to a service. One that hangs gets one request at a time, so that it delays no other work."""
        if not endpoint.is_enabled:  # its address may belong to someone else by now
            raise NotConnected("the catalog", "it is disabled in the catalog")

        outages = self.reads.outages
        if endpoint.url in outages:
            retry_at, error = outages[endpoint.url]
            if self.ctx.now() < retry_at:
                raise error.with_traceback(None)
            outages[endpoint.url] = (self.ctx.now() + _OUTAGE, error)

        try:
            response = await request(self.identity, self._server(endpoint.url), method, endpoint.relative(target), body)
        except Unreachable as error:
            outages[endpoint.url] = (self.ctx.now() + _OUTAGE, error)
            raise

        outages.pop(endpoint.url, None)
        return response

    def _server(self, url: str) -> Sender:
        """Choose the route to an address of the catalog, under the same rules as for Keystone's own."""
        if not url:
            raise NotConnected("the catalog", "the catalog has no internal or public address for it")

        allows_cleartext = self.keystone.spec.allow_cleartext if self.keystone else self._is_in_cluster
        if why := auth_url_fault(url, allow_cleartext=allows_cleartext):
            raise NotConnected("the catalog", f"its address in the catalog {why}")

        if self.keystone is not None:
            tls = external.tls_of(self.ctx, self.keystone)
            return self.ctx.http.guarded.server(url, None if isinstance(tls, Fault) else tls)

        service = service_of(urlsplit(url).hostname or "")
        is_neighbor = service is not None and service[1] == self.namespace
        return (self.ctx.workloads if is_neighbor else self.ctx.http.guarded).server(url)


def reads_of(ctx: ReconcileContext, project: JsonObject) -> Reads:
    return shared_cache(ctx, AllReads)[keystone_id(project)]


def cloud_of(ctx: ReconcileContext, project: JsonObject) -> Cloud | Fault:
    """Return the project's cloud, or the reason why it cannot be used."""
    key = keystone_key(project)
    label = f"{keystone_type(project).kind} {key.name}"
    obj = ctx.cache.get(keystone_type(project), key)

    # A terminating ExternalKeystone still serves, because it waits for its projects.
    if obj is None or (is_terminating(obj) and not is_external(project)):
        return Fault(NO_KEYSTONE, f"{label} does not exist; create it, or check the name and kind in spec.keystoneRef")

    keystone = EXTERNAL.parse(obj) if is_external(project) else None
    identity = external.identity_of(ctx, keystone) if keystone else deployed.identity_of(ctx, obj)
    if isinstance(identity, Fault):
        reason = NO_CREDENTIAL if identity.reason == NO_CREDENTIAL else API_NOT_READY
        return Fault(reason, f"{label}: {identity.message}")

    if keystone is None:
        is_usable, why = deployed.usability(obj)
    else:
        why = external.api_fault(keystone)
        is_usable = not why

    if not is_usable:
        return Fault(API_NOT_READY, f"{label} is not ready" + (f": {why}" if why else ""))
    return Cloud(ctx, identity, reads_of(ctx, project), key_of(project).namespace, keystone)
