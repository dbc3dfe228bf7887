"""Repair the effect of a write that reaches Keystone or Pocket-ID after its sender gave up.

No Lease stops a request that is already on its way. Such a *late request* can undo a newer write, for example by
granting a role that was just revoked. While one may arrive, the resource is compared with its server repeatedly, and
keeps its finalizer and its records of what it may have granted.
"""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Collection
from typing import Final

from moorage.core.meta import Key, ResourceType
from moorage.http.connector import DELIVERY_TIMEOUT
from moorage.process.supervision import spawn

AWAITING_LATE_REQUESTS: Final = "AwaitingLateRequests"
"""Condition reason for a deletion that waits only for the bound."""
_PROCESSING_TIMEOUT: Final = 60.0
"""Seconds that a server and its proxies may take. Keystone aborts a request after 60 by default."""
LATE_REQUEST_BOUND: Final = DELIVERY_TIMEOUT + _PROCESSING_TIMEOUT
"""Seconds after which an unanswered request can no longer take effect."""
_COMPARISONS: Final = 3
"""Comparisons per bound. The last one is the guarantee, and the others shorten the harm."""


class LateRequests:
    """The resources for which a late request may arrive."""

    def __init__(self, sleep: Callable[[float], Awaitable[None]] = asyncio.sleep) -> None:
        self._sleep = sleep
        self._expected: Counter[tuple[ResourceType, Key]] = Counter()
        self._tasks: set[asyncio.Task[None]] = set()

    def may_arrive(self, rt: ResourceType, key: Key) -> bool:
        """Whether a late request may still change the resource's server. Ask before reading from that server."""
        return (rt, key) in self._expected

    def expect(self, rt: ResourceType, keys: Collection[Key], compare: Callable[[Key], None]) -> None:
        """Call `compare` for each key at intervals. The last call comes when no request can arrive any more."""
        self._expected.update((rt, key) for key in keys)

        task = spawn(self._compare_until_bound(rt, keys, compare), f"late-requests-{rt.plural}")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _compare_until_bound(
        self, rt: ResourceType, keys: Collection[Key], compare: Callable[[Key], None]
    ) -> None:
        for _ in range(_COMPARISONS):
            await self._sleep(LATE_REQUEST_BOUND / _COMPARISONS)
            for key in keys:
                compare(key)

        self._expected -= Counter((rt, key) for key in keys)

    async def stop(self) -> bool:
        """Stop comparing, and return whether any late request may still arrive."""
        tasks = tuple(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

        was_expecting = bool(self._expected)
        self._expected.clear()
        return was_expecting
