"""Wait for statuses after a restart. They describe the outage for some seconds after the pods serve again."""

from __future__ import annotations

import asyncio
from contextlib import aclosing, suppress
from typing import Final

from moorage.app.status import State, states
from moorage.app.waiting import changes
from moorage.kube.client import Client

_TIMEOUT: Final = 20.0


async def working_resources(client: Client) -> set[str]:
    return {_label(state) for state in await states(client, "") if state.succeeds}


async def await_working(client: Client, expected: set[str]) -> list[str]:
    """Return those of the expected resources that do not work again in time."""
    late = expected - await working_resources(client)
    if not late:
        return []

    with suppress(TimeoutError):
        async with asyncio.timeout(_TIMEOUT), aclosing(changes(client, "")) as updates:
            async for _ in updates:
                late = expected - await working_resources(client)
                if not late:
                    break

    return sorted(late)


def _label(state: State) -> str:
    return f"{state.kind} {state.namespace}/{state.name}"
