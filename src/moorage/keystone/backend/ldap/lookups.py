"""Ask a deployed Keystone for a directory user, once after each probe of the directory.

The pods' network and LDAP library differ from the operator's, so only this shows that logins work. A lookup makes
Keystone bind, and occupies a worker for as long as the directory is silent. The probe shows when that is safe.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from moorage.core.backoff import lockout_delay
from moorage.core.health import PROBE_AT, Check, Result, Verdict, pending
from moorage.core.meta import Key
from moorage.keystone.backend.external.state import UNUSABLE, UserLookup
from moorage.keystone.backend.external.users import find_user
from moorage.keystone.backend.state import BackendState
from moorage.keystone.types.backend import READY
from moorage.openstack.identity.client import IdentityError
from moorage.openstack.identity.errors import NotConnected

from .health import lookup_check
from .probe import FRESH
from .result import DIRECTORY_CHECK, LOOKUP_CHECK, ProbeResult

_ANY_NAME: Final = "moorage-probe"
"""A search for any name needs a connection and a bind."""
_TIMED_OUT: Final = 5.0
"""Seconds after which a failure counts as a timeout, and Keystone's worker may still be waiting."""


@dataclass(frozen=True, slots=True)
class _Attempt:
    """`risky_failures` counts the lookups in a row that may have been a failed bind, or have blocked a worker."""

    inputs: object
    probed: ProbeResult | None = None
    check: Check | None = None
    risky_failures: int = 0
    retry_at: datetime | None = None


class Lookups:
    """The latest lookup of each backend."""

    def __init__(self) -> None:
        self._attempts: dict[Key, _Attempt] = {}
        self._missed: set[Key] = set()

    def forget(self, key: Key) -> None:
        self._attempts.pop(key, None)
        self._missed.discard(key)

    async def check(self, state: BackendState, now: datetime) -> Check | None:
        """Return None if Keystone cannot or must not be asked, or its response shows nothing."""
        if state.login_check is not None:
            return lookup_check(state, state.login_check)

        probed = state.served_directory
        if probed is None or not _runs_in_every_pod(state):
            return None
        if not (probed.responds and probed.user) and not _only_keystone_can_tell(state, probed):
            return None
        if state.identity is None or state.found is None:
            return self._miss(state.served.key, "Keystone cannot be queried")

        last = self._last(state, probed, now)
        is_backing_off = last.retry_at is not None and now < last.retry_at
        if probed is not last.probed and not is_backing_off:
            try:
                last = await _attempt(state, probed, last, now)
            except NotConnected as error:
                return self._miss(state.served.key, str(error))
            except IdentityError as error:
                last = _Attempt(last.inputs, probed, _not_asked(str(error)), retry_at=now + FRESH)

        self._attempts[state.served.key] = last
        self._missed.discard(state.served.key)
        return last.check

    def _miss(self, key: Key, why: str) -> Check:
        """One failed request changes no verdict."""
        is_first = key not in self._missed
        self._missed.add(key)
        return pending(LOOKUP_CHECK) if is_first else _not_asked(why)

    def _last(self, state: BackendState, probed: ProbeResult, now: datetime) -> _Attempt:
        inputs = (state.desired, state.served.metadata.annotations.get(PROBE_AT), probed.reason)
        last = self._attempts.get(state.served.key)

        if last is None and not probed.responds and _failed_before_restart(state):
            return _Attempt(inputs, None, pending(LOOKUP_CHECK), 1, now + lockout_delay(1))
        return last if last is not None and last.inputs == inputs else _Attempt(inputs)


def _not_asked(why: str) -> Check:
    return Check(LOOKUP_CHECK, Result.UNTESTABLE, "KeystoneNotAsked", why)


def _runs_in_every_pod(state: BackendState) -> bool:
    knows_domain = not (state.lost or state.renewed)
    return state.mount.rolled_out and not state.mount.draining and knows_domain


def _only_keystone_can_tell(state: BackendState, probed: ProbeResult) -> bool:
    """Whether the operator has never reached the directory, and failed at once, as it does for a mistyped address."""
    if not probed.is_not_connected or probed.impact or probed.silent or probed.timed_out:
        return False

    health = state.served.status.health
    reached = health.reached if health else None
    return (reached or {}).get(DIRECTORY_CHECK) != probed.addresses


def _failed_before_restart(state: BackendState) -> bool:
    """An operator that keeps restarting must not cause one failed bind each time."""
    ready = state.stored(READY)
    if ready is None or not ready.is_true or ready.predates(state.served.metadata.generation):
        return False

    health = state.served.status.health
    checks = health.checks if health else None
    return any((item.name, item.verdict) == (LOOKUP_CHECK, Verdict.FAILING) for item in checks or ())


async def _attempt(state: BackendState, probed: ProbeResult, last: _Attempt, now: datetime) -> _Attempt:
    lookup, is_risky = await _ask(state, probed)
    if lookup.result == UNUSABLE and not is_risky:  # a pooled connection may only have gone stale
        lookup, is_risky = await _ask(state, probed)

    check = lookup_check(state, lookup)
    if not is_risky and probed.responds:
        return _Attempt(last.inputs, probed, check)
    if not is_risky:  # a search for any name shows no user, and an unreachable directory is probed often
        return _Attempt(last.inputs, probed, retry_at=now + FRESH)

    is_first_timeout = probed.responds and last.risky_failures == 0
    if is_first_timeout:  # Keystone may only be busy
        return replace(last, probed=probed, check=pending(LOOKUP_CHECK), risky_failures=1)

    failures = last.risky_failures + 1 if last.retry_at else 1
    if not probed.responds:
        check = replace(check, message=f"{check.message}. Neither can the operator: {probed.message}")
    return _Attempt(last.inputs, probed, check, failures, now + lockout_delay(failures))


async def _ask(state: BackendState, probed: ProbeResult) -> tuple[UserLookup, bool]:
    """Return the lookup, and whether it failed in a way that must not be repeated soon."""
    assert state.identity is not None
    assert state.found is not None

    started = time.monotonic()
    lookup = await find_user(state.identity, state.found.id, *probed.users or [_ANY_NAME], may_list=False)
    timed_out = time.monotonic() - started > _TIMED_OUT

    return lookup, lookup.result == UNUSABLE and (timed_out or not probed.responds)
