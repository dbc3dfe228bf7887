"""Large objects are processed off the event loop, so they do not block small requests."""

import asyncio
import json
import sys
import threading
from collections.abc import Awaitable
from time import perf_counter
from typing import Any

import pytest

from moorage.apiserver.errors import StatusError
from moorage.apiserver.offload import LARGE, Offloader

from .conftest import CONFIG_MAPS, MERGE, Client, Response, config_map

FIELDS = 20_000
APPLY = "application/apply-patch+yaml"
YAML = "application/yaml"


async def with_small_requests(client: Client, large: Awaitable[Response]) -> tuple[Response, int, float]:
    """Send small requests while a large one runs.

    Return its response, the number of small requests, and their longest latency as a fraction of its duration.
    """
    started, longest, answered = perf_counter(), 0.0, 0
    task = asyncio.ensure_future(large)
    while not task.done():
        sent = perf_counter()
        assert (await client.request("GET", "/api/v1/namespaces/default")).status == 200
        longest, answered = max(longest, perf_counter() - sent), answered + 1
    return task.result(), answered, longest / (perf_counter() - started)


def wide(name: str) -> Any:
    return config_map(name, **{f"key-{number}": "v" for number in range(FIELDS)})


def as_yaml(name: str) -> bytes:
    data = "".join(f"  key-{number}: v\n" for number in range(FIELDS))
    return f"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata:\n{data}".encode()


@pytest.mark.slow
@pytest.mark.parametrize("way", ["create", "yaml", "apply", "patch", "read"])
async def test_large_request_does_not_block_small_ones(client: Client, way: str) -> None:
    """A blocked event loop would stall health checks, leases and probes for seconds."""
    if way in ("patch", "read"):
        await client.create(CONFIG_MAPS, wide("wide"))
    sent = {
        "create": lambda: client.request("POST", CONFIG_MAPS, wide("wide")),
        "yaml": lambda: client.request("POST", CONFIG_MAPS, as_yaml("wide"), media=YAML),
        "apply": lambda: client.request(
            "PATCH", f"{CONFIG_MAPS}/wide?fieldManager=me", json.dumps(wide("wide")).encode(), media=APPLY
        ),
        "patch": lambda: client.request(
            "PATCH", f"{CONFIG_MAPS}/wide", {"metadata": {"labels": {"a": "b"}}}, media=MERGE
        ),
        "read": lambda: client.request("GET", f"{CONFIG_MAPS}/wide", Accept=YAML),
    }[way]
    response, answered, part = await with_small_requests(client, sent())
    assert response.status < 300, response.body
    assert answered > 10, "as many as were asked while the large request ran"
    assert part < 0.9, "none of them waited for the end of the large one"


@pytest.mark.slow
async def test_oversized_request_does_not_block_small_ones(client: Client) -> None:
    """The stored size is known only after the body has been parsed and validated."""
    data = "".join(f"  key-{number}: {'v' * 60}\n" for number in range(FIELDS))
    body = f"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: far\ndata:\n{data}".encode()
    response, answered, part = await with_small_requests(client, client.request("POST", CONFIG_MAPS, body, media=YAML))
    assert response.status in (413, 422)
    assert answered > 10
    assert part < 0.5


async def test_only_large_work_runs_in_a_thread() -> None:
    offloader, loop_thread = Offloader(), threading.get_ident()
    try:
        assert await offloader.run(LARGE - 1, threading.get_ident) == loop_thread
        assert await offloader.run(LARGE, threading.get_ident) != loop_thread
    finally:
        offloader.close()


async def test_full_offloader_returns_429_and_restores_the_switch_interval() -> None:
    offloader, go_on, usual = Offloader(), threading.Event(), sys.getswitchinterval()
    tasks = [asyncio.ensure_future(offloader.run(LARGE, go_on.wait)) for _ in range(64)]
    try:
        await asyncio.sleep(0)
        with pytest.raises(StatusError) as refused:
            await offloader.run(LARGE, go_on.wait)
        assert refused.value.code == 429
    finally:
        go_on.set()
        await asyncio.gather(*tasks)
        offloader.close()
    assert sys.getswitchinterval() == usual
