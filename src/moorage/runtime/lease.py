"""Leader election with a Lease, modeled on client-go.

Two leaders never send at once: leadership counts from just before the renewal request, and ends `duration - deadline`
seconds before another replica may take over. Other machines' clocks are not trusted, so a Lease counts as expired only
after we have seen it unchanged for its whole duration. A request that was already sent can still arrive in the next
term, so the Lease also tells a successor whether to expect any (see `late_requests`).
"""

import asyncio
import random
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

import structlog

from moorage import __version__
from moorage.core.errors import ExternalError, MoorageError
from moorage.core.meta import JsonObject, Key, annotations_of
from moorage.kube.client import Client
from moorage.kube.errors import Conflict, NotFound
from moorage.kube.resources import LEASES

_log = structlog.get_logger("moorage.lease")

_VERSION = "moorage.internal/version"
_VERSION_OF = "moorage.internal/version-of"
_LATE_REQUESTS = "moorage.internal/late-requests"


class NotLeading(ExternalError):
    """A write was not sent because this process is not the leader."""


@dataclass(frozen=True, slots=True)
class Terms:
    """Seconds. `deadline` must be shorter than `duration`, `retry` shorter than `deadline`."""

    duration: float = 15.0
    deadline: float = 10.0
    retry: float = 2.0


_TERMS = Terms()


def boot_time() -> float:
    """A monotonic clock that includes suspended time, so that a resumed leader knows that its Lease has expired."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


@dataclass
class Election:
    """One candidate. `identity` must be unique to the process.

    `has_late_requests` says whether an unanswered write may still arrive. Acquiring the Lease sets it from the previous
    term, and releasing the Lease passes it on to the next.
    """

    client: Client
    key: Key
    identity: str
    terms: Terms = _TERMS
    clock: Callable[[], float] = boot_time
    sleep: Callable[[float], Awaitable[None]] = asyncio.sleep
    has_late_requests: bool = field(default=False, init=False)
    _is_renewing: bool = field(default=False, init=False)
    _until: float = field(default=float("-inf"), init=False)
    _observed: tuple[Any, float] = field(default=(None, 0.0), init=False)

    @property
    def leading(self) -> bool:
        return self.clock() < self._until

    def check(self) -> None:
        """Raise NotLeading unless this process is the leader."""
        if not self.leading:
            raise NotLeading(f"Lease {self.key}", "this process is not the leader", "Another replica will continue")

    def left(self) -> float:
        """Seconds until another candidate may lead. A pending write must be abandoned before then."""
        return self._until + self.terms.duration - self.terms.deadline - self.clock()

    async def acquire(self) -> None:
        """Wait until this process is the leader."""
        self._is_renewing = False
        while not await self.attempt():
            await self.sleep(self.terms.retry * (1.0 + random.random() * 0.2))  # noqa: S311
        _log.info("leading", lease=str(self.key), identity=self.identity)

    async def hold(self) -> None:
        """Renew the Lease, and return when it is lost."""
        self._is_renewing = True
        while True:
            await self.sleep(self.terms.retry)
            left = self._until - self.clock()
            if left <= 0:
                break
            try:
                async with asyncio.timeout(left):
                    await self.attempt()
            except TimeoutError:
                break
        self._until = float("-inf")
        _log.warning("no longer leading", lease=str(self.key), identity=self.identity)

    async def release(self) -> None:
        """Release the Lease, so that another candidate need not wait."""
        if not self.leading:
            return
        self._until = float("-inf")
        try:
            try:
                await self._vacate()
            except Conflict:  # our last renewal was cancelled here, but the server stored it
                await self._vacate()
        except MoorageError as error:
            _log.warning("the lease was not released", lease=str(self.key), error=str(error))

    async def _vacate(self) -> None:
        lease = await self.client.get(LEASES, self.key)
        if lease["spec"].get("holderIdentity") == self.identity:
            lease["spec"] |= {"holderIdentity": "", "leaseDurationSeconds": 1, "renewTime": _micro(datetime.now(UTC))}
            if self.has_late_requests:
                lease["metadata"]["annotations"] = {**annotations_of(lease), _LATE_REQUESTS: "true"}
            await self.client.replace(LEASES, lease)

    async def attempt(self) -> bool:
        """Try once to acquire or renew the Lease, and return whether we lead. Server errors are only logged."""
        started = self.clock()
        try:
            async with asyncio.timeout(self.terms.deadline / 2):  # slower attempts could not keep the Lease
                won = await self._claim()
        except Conflict:
            won = False
        except TimeoutError:
            _log.warning("cannot reach the lease", lease=str(self.key), error="no response in time")
            self.client.close_idle_connections()
            return self.leading
        except MoorageError as error:
            _log.warning("cannot reach the lease", lease=str(self.key), error=str(error))
            return self.leading
        self._until = started + self.terms.deadline if won else float("-inf")
        return won and self.leading

    async def _claim(self) -> bool:
        try:
            lease = await self.client.get(LEASES, self.key)
        except NotFound:
            await self.client.create(LEASES, self._with_version(self._fresh()))
            return True
        spec = lease.get("spec") or {}
        holder = spec.get("holderIdentity")
        is_ours = holder == self.identity
        if self._is_renewing and not is_ours:  # another replica has led meanwhile, so only a new term may follow
            return False
        if holder and not is_ours and not self._is_old(spec):
            return False

        claimed = {**lease, "spec": self._spec(spec, taken=not is_ours)}
        await self.client.replace(LEASES, self._with_version(claimed))

        if not self._is_renewing:
            was_released = not holder
            self.has_late_requests = not was_released or _LATE_REQUESTS in annotations_of(lease)
        return True

    def _with_version(self, lease: JsonObject) -> JsonObject:
        metadata = lease["metadata"]
        published = {**annotations_of(lease), _VERSION: __version__, _VERSION_OF: self.identity}
        published.pop(_LATE_REQUESTS, None)  # while the Lease is held, a successor expects them anyway
        return {**lease, "metadata": {**metadata, "annotations": published}}

    def _is_old(self, spec: JsonObject) -> bool:
        """Whether we have seen another holder's Lease unchanged for its whole duration."""
        claim = (spec.get("holderIdentity"), spec.get("renewTime"), spec.get("leaseTransitions"))
        if claim != self._observed[0]:
            self._observed = (claim, self.clock())
        return self.clock() - self._observed[1] >= float(spec.get("leaseDurationSeconds") or self.terms.duration)

    def _spec(self, before: JsonObject, *, taken: bool) -> JsonObject:
        now = _micro(datetime.now(UTC))
        transitions = int(before.get("leaseTransitions") or 0)
        return {
            **before,
            "holderIdentity": self.identity,
            "leaseDurationSeconds": max(1, round(self.terms.duration)),
            "acquireTime": now if taken else before.get("acquireTime", now),
            "renewTime": now,
            "leaseTransitions": transitions + 1 if taken else transitions,
        }

    def _fresh(self) -> JsonObject:
        spec = {**self._spec({}, taken=True), "leaseTransitions": 0}
        return {"metadata": {"name": self.key.name, "namespace": self.key.namespace}, "spec": spec}


def leader_version(lease: JsonObject) -> str | None:
    """The version that the holder published. An older release keeps the annotations of the leader before it."""
    published = annotations_of(lease)
    return published.get(_VERSION) if published.get(_VERSION_OF) == lease["spec"].get("holderIdentity") else None


def _micro(moment: datetime) -> str:
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
