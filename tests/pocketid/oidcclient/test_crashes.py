"""After a crash at any write to Kubernetes or Pocket-ID, the stored secret works and a restart converges."""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Api, Group, Permission

from moorage.core.meta import Key
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.pocketid.types.instance import KIND as INSTANCE

from . import scenarios
from .features import AUDIENCE
from .harness import INSTANCE_KEY, KEY, NAMESPACE, Harness, harness, sync_cache
from .scenarios import (
    Step,
    all_features,
    assert_stored_secret_works,
    create_rotating_client,
    harness_factory,
    server_state,
    state,
)

pytestmark = [pytest.mark.slow, pytest.mark.case("PIDX1", "PIDX2", "P5"), pytest.mark.timeout(900)]
STEPS: tuple[Step, ...] = (
    scenarios.created,
    scenarios.created_with_features,
    scenarios.features_removed,
    scenarios.adopted_by_id,
    scenarios.adopted_by_name,
    scenarios.rotated,
    scenarios.regeneration_requested,
    scenarios.rotation_committed,
    scenarios.declared,
    scenarios.renamed_while_due,
    scenarios.deleted_in_pocketid,
    scenarios.recreated_without_storing,
    scenarios.created_without_storing,
    scenarios.declared_id_without_storing,
    scenarios.at_secret_limit,
    scenarios.deleted,
)


@pytest.mark.parametrize("step", STEPS, ids=lambda step: step.__name__)
@pytest.mark.sample(8)
async def test_recovers_from_every_crash_point(tmp_path: Path, step: Step) -> None:
    assert await every_crash_point(harness_factory(tmp_path, step), drive, state) >= 2


async def drive(env: Harness, fence: Fence) -> None:
    """Run the operator once. After a crash, first check that the stored secret still works."""
    if fence.allowed is None:
        await assert_stored_secret_works(env)
    if await env.stored() is None:
        return
    async with env.context(fence) as ctx:
        await sync_cache(env, ctx)
        await reconcile_until_stable(CONTROLLER, ctx, KEY)


# --- moves between servers


@pytest.mark.case("PIDX14")
async def test_move_recovers_from_every_crash_point(tmp_path: Path) -> None:
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[tuple[Harness, Fake]]:
        new = Fake()
        async with harness(tmp_path / str(next(numbers))) as env, serving(new) as url:
            await _moved(env, new, url)
            yield env, new

    async def drive_both(pair: tuple[Harness, Fake], fence: Fence) -> None:
        env, _ = pair
        async with env.context(fence) as ctx:
            await sync_cache(env, ctx)
            await reconcile_until_stable(CONTROLLER, ctx, KEY)

    async def both(pair: tuple[Harness, Fake]) -> Any:
        env, new = pair
        found, status = await env.credentials(), await env.status()
        works = new.authenticates(found["client_id"], found["client_secret"])
        bound = status["instance"]["name"], found["client_id"] == status["clientID"]
        return server_state(env.fake), server_state(new), works, bound, await env.ready_status()

    assert await every_crash_point(fresh_harness, drive_both, both) >= 4


async def _moved(env: Harness, new: Fake, url: str) -> None:
    """Create a client with every feature, then select the other instance."""
    spec = await all_features(env)
    mine = next(iter(env.fake.store.apis.values()))
    new.store.apis[mine.id] = Api(
        mine.name, AUDIENCE, mine.created, [Permission("read", "read", "", id=mine.permissions[0].id)], id=mine.id
    )
    staff = Group("staff", "staff", mine.created)
    new.store.groups[staff.id] = staff
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"metadata": {"labels": {"at": "old"}}})
    await create_rotating_client(env, instanceSelector={"matchLabels": {"at": "old"}}, **spec)
    await env.create_instance("new", url)
    labelled = {"metadata": {"labels": {"at": "new"}}}
    await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "new"), labelled)
    await env.reconcile_instance(Key(NAMESPACE, "new"))
    await env.edit(instanceSelector={"matchLabels": {"at": "new"}})
