"""Repeat a request at a fixed rate in the background and collect unexpected responses."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field

from tests.e2e.federation.admin import HEADERS
from tests.e2e.federation.federated_keystone import FederatedKeystone

PACE = 0.2
"""Seconds between requests."""
MAX_IN_FLIGHT = 3
"""Limits pending requests, so that a slow machine does not build up a queue that delays the test."""


@dataclass
class Results:
    """The number of requests sent, and the failures with their times."""

    sent: int = 0
    failures: list[str] = field(default_factory=list)


@contextlib.asynccontextmanager
async def repeating(request: Callable[[], Awaitable[str]], pace: float = PACE) -> AsyncIterator[Results]:
    """Call `request` every `pace` seconds during the block. It returns "" or a description of a failure."""
    results, over, began = Results(), asyncio.Event(), time.monotonic()

    waiting: set[asyncio.Task[None]] = set()

    async def once() -> None:
        requested = time.monotonic() - began
        results.sent += 1
        if response := await request():
            results.failures.append(f"{requested:.1f} s: {response}")

    async def send() -> None:
        async with asyncio.TaskGroup() as group:
            while not over.is_set():
                if len(waiting) < MAX_IN_FLIGHT:
                    task = group.create_task(once())
                    waiting.add(task)
                    task.add_done_callback(waiting.discard)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(pace):
                        await over.wait()

    task = asyncio.create_task(send())
    try:
        yield results
    finally:
        over.set()
        await task


def admin_login(env: FederatedKeystone) -> Callable[[], Awaitable[str]]:
    """A request that fails unless the administrator's password login gives a token."""

    async def send() -> str:
        found = await env.admin_login()
        return "" if found.status == 201 else f"{found.status} {found.text[:200]}"

    return send


def forged_login(env: FederatedKeystone, *names: str) -> Callable[[], Awaitable[str]]:
    """A request with forged claims, to these providers in turn. It counts as a failure if it is accepted."""
    turns = [(name, kind) for name in names for kind in ("auth", "websso")]
    count = iter(range(10**9))

    async def send() -> str:
        name, kind = turns[next(count) % len(turns)]
        remote = env.remote_id(name)
        headers = {header: remote if header.endswith(("Iss", "Idp")) else value for header, value in HEADERS.items()}
        try:
            found = await env.raw("GET", f"{env.protected(name, kind)}?origin={env.origin}", headers)
        except OSError:
            return ""
        opened = found.status < 300 or found.token or 'name="token"' in found.text
        return f"{name} {kind}: {found.status} {found.text[:200]}" if opened else ""

    return send
