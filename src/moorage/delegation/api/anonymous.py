"""Limit what callers of the public listener can use before they have shown a valid token.

They share the event loop and Keystone with the services, and only Keystone can tell a valid token from junk.
"""

import asyncio
import hashlib
import time
from collections import OrderedDict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final
from weakref import WeakSet

from moorage.delegation.errors import ApiError

_MAX_TOKENS: Final = 50_000
_REMEMBER_SECONDS: Final = 600
_PAUSE_FACTOR: Final = 4
"""After a refusal, a slot rests for this many times the call's duration, so junk gets a fifth of its capacity."""
_MAX_PAUSE: Final = 2.0
_REFUSAL_DELAY: Final = 0.02
"""Seconds of delay for each waiting refusal. That is several times the cost of the worst forgery."""
_MAX_REFUSAL_DELAY: Final = 5.0
_DELAYED_SHARE: Final = 0.8
"""The share of the listener's connections that delayed refusals may occupy."""


@dataclass(slots=True)
class Attempt:
    """One call to Keystone."""

    refused: bool = False


class AnonymousLimits:
    """Queues for anonymous requests, and the tokens that skip them. Skipping a queue authenticates nothing."""

    def __init__(self, keystone_calls: int, timeout: float, connections: int) -> None:
        self._slots = asyncio.Semaphore(keystone_calls)
        self._timeout = timeout
        self._turn = asyncio.Lock()
        self._delayed = 0
        self._max_delayed = int(connections * _DELAYED_SHARE)
        self._valid_until: OrderedDict[bytes, float] = OrderedDict()
        self._credited: WeakSet[asyncio.BaseProtocol] = WeakSet()

    def remember(self, token: str) -> None:
        """Note that Keystone has just accepted or issued this token."""
        digest = _digest(token)
        self._valid_until[digest] = time.monotonic() + _REMEMBER_SECONDS
        self._valid_until.move_to_end(digest)
        if len(self._valid_until) > _MAX_TOKENS:
            self._valid_until.popitem(last=False)

    def knows(self, token: str) -> bool:
        return bool(token) and time.monotonic() < self._valid_until.get(_digest(token), 0)

    def credit(self, connection: asyncio.BaseProtocol) -> None:
        """Let the next request on a connection skip `wait_for_turn`, because a service has just obtained a token on it.

        A JWT-SVID is used only once, so it cannot be remembered. The credit covers a single request, because a proxy
        sends the requests of anonymous callers over the same connection.
        """
        self._credited.add(connection)

    async def wait_for_turn(self, token: str, connection: asyncio.BaseProtocol) -> None:
        """Start at most one anonymous request per iteration of the event loop, so that other work never waits long."""
        if connection in self._credited:
            self._credited.remove(connection)
        elif not self.knows(token):
            async with self._turn:
                await asyncio.sleep(0)

    async def delay_refusal(self) -> None:
        """Hold back the response to a refused workload login, which slows down its sender and no valid login.

        A forged token never reaches Keystone, so `keystone_call` does not limit the signature checks that it causes.
        Nothing is kept per workload, because anyone can send a login in any workload's name.
        """
        if self._delayed >= self._max_delayed:
            return

        self._delayed += 1
        try:
            await asyncio.sleep(min(self._delayed * _REFUSAL_DELAY, _MAX_REFUSAL_DELAY))
        finally:
            self._delayed -= 1

    @asynccontextmanager
    async def keystone_call(self, token: str) -> AsyncIterator[Attempt]:
        """Hold a slot for a call on behalf of the token's holder. Raise a 429 error if none becomes free in time."""
        attempt = Attempt()
        if self.knows(token) or not await self._acquire(token):
            yield attempt
            return
        started = time.monotonic()
        try:
            yield attempt
        finally:
            pause = min(_PAUSE_FACTOR * (time.monotonic() - started), _MAX_PAUSE) if attempt.refused else 0
            asyncio.get_running_loop().call_later(pause, self._slots.release)

    async def _acquire(self, token: str) -> bool:
        """Return False, without a slot, if another request has proven the token in the meantime."""
        try:
            async with asyncio.timeout(self._timeout):
                await self._slots.acquire()
        except TimeoutError:
            raise _too_many_requests() from None
        if self.knows(token):
            self._slots.release()
            return False
        return True


def _too_many_requests() -> ApiError:
    return ApiError(429, "rate_limited", "too many requests without a valid token; retry later", retry_after=1)


def _digest(token: str) -> bytes:
    return hashlib.sha256(token.encode(errors="surrogateescape")).digest()
