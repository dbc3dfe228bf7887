"""Wait for statuses after a restart. They describe the previous run at first, and then the outage for some seconds."""

import asyncio
from collections.abc import Collection
from contextlib import aclosing, suppress
from typing import Final, NamedTuple

from moorage.app.connection.selection import Named
from moorage.app.resources.status import State, states
from moorage.app.wait.watch import changes
from moorage.core.meta import Key
from moorage.kube.client import Client
from moorage.runtime.controller import Controller

_TIMEOUT: Final = 20.0
_QUEUE_INTERVAL: Final = 0.05


class Resource(NamedTuple):
    kind: str
    key: Key


async def expected_resources(client: Client, paused: Collection[Named] = ()) -> set[Resource]:
    """Return the resources that worked before the restart, or that it interrupted in a rollout."""
    working = {_resource(state) for state in await states(client, "") if state.succeeds or _is_rolling_out(state)}
    return working - {Resource(named.resource.kind, named.key) for named in paused}


async def await_working(client: Client, controllers: Collection[Controller], expected: set[Resource]) -> list[str]:
    """Return those of the expected resources that do not work again in time. Call this once the pods serve."""
    if not expected:
        return []

    late = expected
    with suppress(TimeoutError):
        async with asyncio.timeout(_TIMEOUT), aclosing(changes(client, "")) as updates:
            # A reconcile that began during the outage may still replace the previous run's Ready.
            while late := {item for item in late if _is_queued(item, controllers)}:  # noqa: ASYNC110
                await asyncio.sleep(_QUEUE_INTERVAL)

            async for _ in updates:
                current = [state for state in await states(client, "") if _resource(state) in expected]
                late = expected - {_resource(state) for state in current if state.succeeds}
                awaits_verdict = any(state.health.blocks_success for state in current)
                if not late and not awaits_verdict:
                    break

    return sorted(f"{kind} {key}" for kind, key in late)


def _is_rolling_out(state: State) -> bool:
    return state.reason == "WaitingForDeployment" and not state.health.is_failing


def _is_queued(resource: Resource, controllers: Collection[Controller]) -> bool:
    return any(item.spec.kind.kind == resource.kind and resource.key in item.queue for item in controllers)


def _resource(state: State) -> Resource:
    return Resource(state.kind, Key(state.namespace, state.name))
