"""Find out for a list of grants what a redemption would find now.

A check changes nothing, so looking at a grant never starts its grace period.
"""

import asyncio
import time
from collections.abc import Hashable, Sequence
from contextlib import suppress
from typing import Final

from moorage.delegation.context import Context
from moorage.delegation.errors import Unavailable
from moorage.delegation.models import Record
from moorage.delegation.roles import NO_CEILING

from .lifecycle import authority_of, preview_access
from .models import Grant
from .rules import Refusal, check_client, check_record

TIME_LIMIT: Final = 5
"""Seconds for all checks of one request. A user must be able to list and revoke grants while a directory hangs."""
_CONCURRENT_CHECKS: Final = 8


class Check(Record):
    refusal: str | None = None
    """Why a redemption would fail: a `paused_reason`, a `disabled_reason` or `foreign_domain`."""
    role_ids: tuple[str, ...] = ()
    """The roles that a token would get, including implied ones."""


class Checks:
    """The checks of one request. Grants that depend on the same facts share a check."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._time_left: float = TIME_LIMIT
        self._slots = asyncio.Semaphore(_CONCURRENT_CHECKS)
        self._results: dict[Hashable, Check | None] = {}

    async def of(self, grants: Sequence[Grant]) -> dict[str, Check]:
        """Return the results by grant ID. Disabled and expired grants have none, nor do those that Keystone delays."""
        enabled = [grant for grant in grants if not check_record(grant, time.time())]
        new = {key: grant for grant in enabled if (key := self._key(grant)) not in self._results}
        self._results |= dict.fromkeys(new)

        started = time.monotonic()
        with suppress(TimeoutError):
            async with asyncio.timeout(self._time_left):
                await asyncio.gather(*map(self._record, new.values() if self._time_left > 0 else ()))
        self._time_left -= time.monotonic() - started

        return {grant.id: check for grant in enabled if (check := self._results[self._key(grant)])}

    def _key(self, grant: Grant) -> Hashable:
        return authority_of(self._ctx, grant), grant.grantee_client_id

    async def _record(self, grant: Grant) -> None:
        async with self._slots:
            with suppress(Unavailable):
                self._results[self._key(grant)] = await _check(self._ctx, grant)


async def _check(ctx: Context, grant: Grant) -> Check:
    client = await ctx.clients.get(grant.grantee_client_id) if grant.grantee_client_id else None
    if grant.grantee_client_id and client is None:
        return Check(refusal="grantee_removed")

    access = await preview_access(ctx, grant, client.ceiling if client else NO_CEILING)
    if isinstance(access, Refusal):
        return Check(refusal=access.cause)

    if client and (reason := check_client(grant, client, await ctx.keystone.implied_roles.get())):
        return Check(refusal=reason)
    return Check(role_ids=tuple(sorted(access.roles)))
