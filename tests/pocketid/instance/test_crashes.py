"""A deployed instance converges to the same state after a crash at any write."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point

from moorage.core.meta import Key
from moorage.kube.resources import SECRETS

from .harness import NAME, Harness, embedded, harness

pytestmark = [pytest.mark.timeout(900), pytest.mark.slow]
Step = Callable[[Harness], Awaitable[None]]


async def created(_: Harness) -> None:
    """Do nothing after creating the instance."""


async def changed(env: Harness) -> None:
    await env.edit(image="pocket-id:v2.17.0", deletionPolicy="Delete", databaseUrl=None)
    await env.drive()
    await env.force()
    await env.client.delete(SECRETS, Key(env.namespace, f"{NAME}-static-api-key"))


@pytest.mark.parametrize("step", [created, changed], ids=lambda step: step.__name__)
async def test_recovers_from_every_crash_point(tmp_path: Path, step: Step) -> None:
    """The simulated pod also asserts that it never starts with a different encryption key."""
    count = 0

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Harness]:
        nonlocal count
        count += 1
        folder = tmp_path / str(count)
        async with embedded(folder) as client, harness(client, folder) as env:
            await env.create(encryptionKey={"generate": True}, databaseUrl={"value": "postgres://id@db/id"})
            if step is not created:
                await env.drive()
                await step(env)
            yield env

    async def drive(env: Harness, fence: Fence) -> None:
        await env.drive(fence)

    assert await every_crash_point(fresh_harness, drive, state) >= 6


async def state(env: Harness) -> Any:
    """Return the final state to compare, without random values."""
    live, status = await env.workload(), await env.status()
    (container,) = live["spec"]["template"]["spec"]["containers"]
    token = (await env.secret_data(f"{NAME}-static-api-key"))["token"]
    held = (await env.secret_data(f"{NAME}-held-encryption-key"))["token"]
    return {
        "names": await env.names(),
        "env": [{**item, "value": ""} for item in container["env"]],
        "image": container["image"],
        "key": env.encrypted_with == held,
        "api": env.fake.api_key == token,
        "status": {name: value for name, value in status.items() if name not in ("conditions", "observedGeneration")},
        "ready": await env.ready_status(),
    }
