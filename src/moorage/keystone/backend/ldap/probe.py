"""Probe an LDAP directory with Keystone's settings: address, TLS, bind, and a sample of users and groups.

Probes are read-only, never follow referrals, and run off the event loop with bounded timeouts. Results are cached, and
rejected binds are retried with a backoff to avoid locking the account.
"""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from ipaddress import ip_address
from traceback import extract_tb
from typing import Final, TypeAlias
from weakref import WeakValueDictionary

import structlog
from ldap3 import BASE, Connection
from ldap3.core.exceptions import LDAPOperationResult

from moorage.core.backoff import lockout_delay
from moorage.core.meta import Key
from moorage.core.secret import SecretText
from moorage.supervision import spawn

from .connection import (
    CONNECT_TIMEOUT,
    ConnectionFailed,
    addresses_of,
    anonymous,
    bound,
    certificate_expiry,
    endpoint,
    without_userinfo,
)
from .result import LIST_TRUNCATED, ProbeResult
from .result import PROBE_AT as PROBE_AT
from .search import search
from .target import Target

WAIT_SECONDS: Final = 2.0
"""Seconds that a reconcile waits for a probe. The next reconcile picks up a slower result."""
FRESH: Final = timedelta(seconds=100)
FRESH_FAILURE: Final = timedelta(seconds=50)
FRESH_OUTAGE: Final = timedelta(seconds=1)
"""For a directory that has just become unreachable, and may only be starting. It grows to FRESH_FAILURE."""
DOWN: Final = timedelta(seconds=5)
"""How long a refused connection is reused, also for other backends with the same addresses."""
FRESH_MOUNTED: Final = timedelta(seconds=10)
"""Short, so that a held password rolls out soon after the directory switches to it."""
PENDING: Final = ProbeResult("Unknown", "ProbePending", "the directory has not answered yet")
_CONCURRENT: Final = 4
_log = structlog.get_logger("moorage.directory")


async def refused(target: Target) -> ProbeResult | None:
    """Return a failure if no address accepts a connection, without using a thread.

    Return None if one does, or if a host name needs resolving, which could block.
    """
    loop = asyncio.get_running_loop()
    failures = []
    for url in target.urls:
        try:
            host, port, _ = endpoint(target, url)
            ip_address(host)
        except ValueError:
            return None
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT):
                transport, _ = await loop.create_connection(asyncio.Protocol, host, port)
        except OSError as error:
            why = os.strerror(error.errno) if error.errno else "timed out"
            message = f"{without_userinfo(url)}: {why}"
            failure = ProbeResult("False", "AddressUnreachable", message, timed_out=not error.errno)
            failures.append(replace(failure, connection_refused=isinstance(error, ConnectionRefusedError)))
        else:
            transport.abort()
            return None
    return _combined(failures, []) if failures else None


def probe(target: Target) -> ProbeResult:
    """Probe every address. Blocks for up to a few seconds per address.

    Only the first server that responds gets the password, so that a probe costs at most one failed bind.
    """
    tried = []
    for url in target.urls:
        tried.append(_probe(target, url))
        if not tried[-1].is_not_connected:
            break
    if not tried:
        return ProbeResult("Unknown", "ProbeNotPossible", "no address is declared")

    return _combined(tried, [_probe(target, url, is_standby=True) for url in target.urls[len(tried) :]])


def probe_anonymously(url: str, *, start_tls: bool) -> ProbeResult:
    """Find out whether a server responds. No credential is sent, so its certificate is not verified."""
    target = Target(
        (url,), start_tls, verify=False, ca=None, user="", password=SecretText(""), base="", query="", subtree=False
    )
    return _guarded(lambda: _probe(target, url, is_standby=True))


def _combined(tried: list[ProbeResult], standbys: list[ProbeResult]) -> ProbeResult:
    """The last address that was tried decides, and the message also reports the others."""
    found = tried[-1]
    if found.is_not_connected:
        # Keystone may reach an address that the operator cannot.
        found = replace(found, impact=min(item.impact for item in tried))
    elif found.responds and any(item.silent for item in tried):
        # Keystone's timeouts do not cover a TLS handshake, so it may never get to the server that works.
        found = replace(found, status="False", reason="AddressUnreachable")

    results = tried + standbys
    silent = tuple(url for item in results for url in item.silent)
    return replace(
        found,
        message="; ".join(item.message for item in results),
        silent=silent,
        timed_out=any(item.timed_out for item in tried),
        certificate_expiry=min((item.certificate_expiry for item in results if item.certificate_expiry), default=None),
    )


def _probe(target: Target, url: str, *, is_standby: bool = False) -> ProbeResult:
    try:
        with anonymous(target, url) if is_standby else bound(target, url) as connection:
            expiry = certificate_expiry(connection)
            result = _ping(connection, url) if is_standby else search(connection, target, without_userinfo(url))
            return replace(result, certificate_expiry=expiry)
    except ConnectionFailed as failure:
        return failure.result


def _ping(connection: Connection, url: str) -> ProbeResult:
    """Read the root entry without a bind. A refusal is a response too."""
    with suppress(LDAPOperationResult):
        connection.search("", "(objectClass=*)", BASE)
    return ProbeResult("True", "DirectoryAnswers", f"{without_userinfo(url)}: responds")


@dataclass
class _Account:
    """Shared by all backends with the same server and credentials, so a wrong password costs one bind in total."""

    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    rejection: ProbeResult | None = None


@dataclass
class _Entry:
    """Probe state of one backend. `rejection` outlives inconclusive results, so an outage does not release a hold."""

    target: Target
    account: _Account
    result: ProbeResult | None = None
    at: datetime | None = None
    running: asyncio.Task[None] | None = None
    rejection: ProbeResult | None = None
    retried: bool = False
    revision: str = ""
    unreachable_since: datetime | None = None
    list_warning: str | None = None

    def is_fresh(self, now: datetime, fresh: timedelta) -> bool:
        if self.result is None or self.at is None:
            return False
        if self.result.retry_at is not None:
            return now < self.result.retry_at
        if self.unreachable_since is not None:
            limit = DOWN if self.result.connection_refused else FRESH_FAILURE
            return now - self.at < min(FRESH_OUTAGE + (self.at - self.unreachable_since), limit, fresh)
        return now - self.at < (fresh if self.result.responds else min(FRESH_FAILURE, fresh))

    def with_list_warning(self, result: ProbeResult) -> ProbeResult:
        if result.list_warning is not None:
            self.list_warning = result.list_warning
        if not self.list_warning or result.status != "True" or result.impact:
            return result
        return replace(result, reason=LIST_TRUNCATED, message=self.list_warning)

    def record(self, result: ProbeResult, at: datetime) -> None:
        self.result = result
        self.at = at
        self.unreachable_since = (self.unreachable_since or at) if result.reason == "AddressUnreachable" else None
        if result.impact:
            self.rejection = result
        elif result.responds:
            self.rejection = None


class Probes:
    """Cache of probe results per backend. At most four probes run at once.

    `in_use` means that the probed settings are those that Keystone runs, which are expected to work.
    """

    def __init__(
        self, work: Callable[[Target], ProbeResult] = probe, fresh: timedelta = FRESH, *, in_use: bool = False
    ) -> None:
        self._in_use = in_use
        self._work = work
        self._fresh = fresh
        self._entries: dict[Key, _Entry] = {}
        self._accounts: WeakValueDictionary[tuple[object, ...], _Account] = WeakValueDictionary()
        self._down: dict[_Addresses, tuple[ProbeResult, datetime]] = {}
        self._semaphore = asyncio.Semaphore(_CONCURRENT)

    def forget(self, key: Key) -> None:
        """Drop a backend's results."""
        self._entries.pop(key, None)

    def restore(self, key: Key, target: Target, rejection: ProbeResult) -> None:
        """Resume from a rejection recorded by an earlier process, unless this one has already probed the backend."""
        if key not in self._entries:
            entry = self._entry(key, target)
            entry.rejection = rejection
            if rejection.retry_at is not None and entry.account.rejection is None:
                entry.account.rejection = rejection

    def retry_once(self, key: Key) -> None:
        """Skip the backoff, at most once per target."""
        entry = self._entries.get(key)
        if entry is not None and not entry.retried:
            if entry.account.rejection == entry.result:
                entry.account.rejection = None
            entry.retried = True
            entry.at = None

    def expire_success(self, key: Key, target: Target, revision: str) -> None:
        """Drop a success that predates `revision` of the backend, even if the probed settings are the same."""
        entry = self._entry(key, target)
        if entry.revision != revision and entry.result is not None and entry.result.responds:
            entry.result = None
        entry.revision = revision

    def begin(self, key: Key, target: Target, now: Callable[[], datetime]) -> None:
        """Start a probe unless one is running or the result is fresh."""
        entry = self._entry(key, target)
        if entry.running is not None or entry.is_fresh(now(), self._fresh):
            return
        known = self._down.get(_addresses(target))
        if known is not None and known[0] is not entry.result and not target.probe_at and now() - known[1] < DOWN:
            entry.record(*known)
        else:
            entry.running = spawn(self._refresh(entry, now), f"directory-probe-{key}")

    async def lookup(self, key: Key, target: Target, now: Callable[[], datetime]) -> ProbeResult:
        """Return the latest result, after waiting briefly for a running probe."""
        return (await self.check(key, target, now))[0]

    async def check(
        self, key: Key, target: Target, now: Callable[[], datetime], on_late: Callable[[], None] | None = None
    ) -> tuple[ProbeResult, ProbeResult | None]:
        """Return the latest result and the last rejection. Calls `on_late` if the probe finishes after the wait."""
        self.begin(key, target, now)
        entry = self._entries[key]
        if (running := entry.running) is not None:
            done, _ = await asyncio.wait({running}, timeout=WAIT_SECONDS)
            if not done and on_late is not None:
                running.add_done_callback(lambda _: on_late())
        return entry.result or PENDING, entry.rejection

    def _entry(self, key: Key, target: Target) -> _Entry:
        old = self._entries.get(key)
        if old is not None and old.target == target:
            return old
        login = (target.urls, target.start_tls, target.user, target.password, target.probe_at)
        entry = self._entries[key] = _Entry(target, self._accounts.setdefault(login, _Account()))
        if old is not None and replace(old.target, probe_at=target.probe_at, addresses=target.addresses) == target:
            entry.rejection = old.rejection
        return entry

    async def _refresh(self, entry: _Entry, now: Callable[[], datetime]) -> None:
        # A list costs more for more users, so it is tried only once for each target.
        target = replace(entry.target, tries_list=entry.list_warning is None and not self._in_use)
        was_working = entry.result.responds if entry.result else self._in_use
        try:
            result = await self._run(target, entry.account, now)
            if was_working and result.is_inconclusive:  # one lost connection must change no verdict
                result = await self._run(target, entry.account, now)
            entry.record(entry.with_list_warning(result), now())
        finally:
            entry.running = None

    async def _run(self, target: Target, account: _Account, now: Callable[[], datetime]) -> ProbeResult:
        async with account.lock:
            last = account.rejection
            if last is not None and last.retry_at is not None and now() < last.retry_at:
                return last
            result = await self._connect(target, now)
            if result.bind_refused:
                failures = last.failed_binds if last else 0
                delay = lockout_delay(failures + 1)
                result = account.rejection = replace(result, failed_binds=failures + 1, retry_at=now() + delay)
            elif result.responds:
                account.rejection = None
            return result

    async def _connect(self, target: Target, now: Callable[[], datetime]) -> ProbeResult:
        addresses = addresses_of(target)
        async with self._semaphore:
            down = await refused(target)
            if down is None:
                self._down.pop(_addresses(target), None)
                return replace(await _in_thread(lambda: self._work(target)), addresses=addresses)

            down = replace(down, addresses=addresses)
            self._down[_addresses(target)] = (down, now())
            return down


_Addresses: TypeAlias = tuple[tuple[str, ...], tuple[tuple[str, str], ...]]


def _addresses(target: Target) -> _Addresses:
    return target.urls, target.addresses


async def _in_thread(work: Callable[[], ProbeResult]) -> ProbeResult:
    """Run in a daemon thread, so that a hanging directory cannot delay shutdown."""
    loop = asyncio.get_running_loop()
    result: asyncio.Future[ProbeResult] = loop.create_future()

    def settle(found: ProbeResult) -> None:
        if not result.done():
            result.set_result(found)

    def run() -> None:
        found = _guarded(work)
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(settle, found)

    threading.Thread(target=run, name="directory-probe", daemon=True).start()
    return await result


def _guarded(work: Callable[[], ProbeResult]) -> ProbeResult:
    try:
        return work()
    except Exception as error:  # noqa: BLE001  a library error must not fail the reconcile
        at = extract_tb(error.__traceback__)[-1]  # a full traceback is slow, and its locals contain the password
        _log.warning("directory_probe_broke", error=type(error).__name__, at=f"{at.filename}:{at.lineno}")
        return ProbeResult("Unknown", "ProbeNotPossible", "the probe failed unexpectedly; see the operator's log")
