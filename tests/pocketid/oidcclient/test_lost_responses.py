"""Pocket-ID commits a write but the response is lost, for each write in turn. The final state must be the same."""

import itertools
from pathlib import Path

import pytest
from tests.crashpoints import reconcile_until_stable

from moorage.pocketid.oidcclient.controller import CONTROLLER

from . import scenarios
from .harness import KEY, Harness, sync_cache
from .login_checks import check_logins
from .scenarios import Step, assert_stored_secret_works, harness_factory, state

pytestmark = [pytest.mark.timeout(900), pytest.mark.slow]
STEPS: tuple[Step, ...] = (
    scenarios.created_with_features,
    scenarios.features_removed,
    scenarios.regeneration_requested,
    scenarios.declared,
    scenarios.deleted_in_pocketid,
    scenarios.at_secret_limit,
    scenarios.deleted,
)


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize("step", STEPS, ids=lambda step: step.__name__)
@pytest.mark.sample(3)
async def test_recovers_from_every_lost_response(tmp_path: Path, step: Step) -> None:
    fresh_harness = harness_factory(tmp_path, step)
    async with fresh_harness() as env:
        await _converge(env)
        desired = await state(env)
    for number in itertools.count():
        async with fresh_harness() as env:
            fault = env.fake.faults.add("drop_after", method="[PD]*", path="/api/*[!n]", skip=number)  # not /token
            await _converge(env)
            assert await state(env) == desired, f"the response to write {number} was lost"
            if await env.stored() is not None:
                await check_logins(env)
            if not fault.fired:
                assert number > 0
                return


async def _converge(env: Harness) -> None:
    """Reconcile three times in one operator, checking the stored secret each time."""
    async with env.context() as ctx:
        for _ in range(3):
            if await env.stored() is None:
                return
            await sync_cache(env, ctx)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)
            await assert_stored_secret_works(env)
