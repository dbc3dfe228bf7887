"""An instance's `minSpacing` holds for concurrent reconciles and across crashes."""

import asyncio

import pytest
from tests.crashpoints import Fence

from moorage.core.meta import Key
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler

from .harness import NAMESPACE, Harness
from .rotations import create_spaced_clients, instance_time

pytestmark = pytest.mark.case("PIDR9")
NAMES = ("one", "two", "three", "four")


def rotations(env: Harness) -> int:
    """Count the secrets created after each client's first."""
    return sum(len(values) - 1 for values in env.fake.issued_secrets.values())


async def reconcile_concurrently(env: Harness, time: str) -> None:
    """Reconcile all clients concurrently at this time of day."""
    env.set_time(f"2027-01-01T{time}")
    async with env.context() as ctx:
        reconciler = Reconciler(CONTROLLER, ctx)
        await asyncio.gather(*(reconciler(Key(NAMESPACE, name)) for name in NAMES))


@pytest.mark.slow
async def test_one_of_several_due_clients_rotates_per_spacing(env: Harness) -> None:
    await create_spaced_clients(env, *NAMES)
    for time, desired in (("13:05:00", 1), ("13:30:00", 1), ("13:40:00", 2)):
        await reconcile_concurrently(env, time)
        assert rotations(env) == desired
        assert {(await env.ready_status(name))[0] for name in NAMES} == {"True/Reconciled"}


async def test_failed_rotation_passes_its_turn_on(env: Harness) -> None:
    await create_spaced_clients(env, *NAMES)
    env.fake.faults.add("status", method="POST", path="*/secrets", status=400, code="validation_failed")
    await reconcile_concurrently(env, "13:05:00")
    assert rotations(env) == 1


async def test_rotation_unrecorded_after_a_crash_still_counts(env: Harness) -> None:
    await create_spaced_clients(env, "one", "two")
    env.set_time("2027-01-01T13:05:00")
    await env.run_until_crash(Fence(2), Key(NAMESPACE, "one"))
    assert (rotations(env), await instance_time(env)) == (1, None)
    await env.settle(Key(NAMESPACE, "two"))
    assert rotations(env) == 1
