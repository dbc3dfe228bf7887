"""Deleting a group or API whose create response was lost, so that its status has no ID.

An object that provably belongs to the resource is deleted. Any other candidate is kept and reported.
"""

import contextlib
import itertools
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from tests.crashpoints import Fence, every_crash_point, reconcile_until_stable

from moorage.core.meta import Key

from .harness import NAMESPACE, Harness, harness, ready_status, tenant_harness
from .kinds import CASES, NAME, Case, delete_resource

pytestmark = pytest.mark.case("PIDX3")


each_kind = pytest.mark.parametrize("case", CASES, ids=[item.kind for item in CASES])


async def create_unanswered(env: Harness, case: Case, how: Any = "drop_after", **spec: Any) -> None:
    """Create the resource and reconcile it once, dropping the connection on the create request."""
    env.fake.faults.add(how, method="POST", path=case.path, times=1)
    await env.create(case.kind, NAME, **case.spec, **spec)
    await env.reconcile_once(NAME)
    assert len(case.on_server(env)) == (how == "drop_after")
    env.fake.journal.clear()


@each_kind
async def test_object_with_the_ownership_marker_is_deleted(tmp_path: Path, case: Case) -> None:
    async with tenant_harness(tmp_path, case.controller) as env:
        await create_unanswered(env, case)
        assert await delete_resource(env, case) == []
        assert case.on_server(env) == []
        assert [line.split()[0] for line in env.fake.journal.calls()] == ["GET", "DELETE", "GET"]
        await env.create(case.kind, NAME, **case.spec)
        await env.settle(NAME)
        assert ready_status(await env.stored(case.kind, NAME)) == "True/Reconciled"


@each_kind
async def test_object_owned_by_another_resource_is_kept(tmp_path: Path, case: Case) -> None:
    async with tenant_harness(tmp_path, case.controller) as env:
        await create_unanswered(env, case)
        (created,) = case.on_server(env)
        bound = (await env.stored(case.kind, NAME) or {})["status"]["instance"]
        await env.create(case.kind, "successor", **case.spec)
        await env.set_status(case.kind, "successor", instance=bound, **{case.field: created.id})
        await delete_resource(env, case)
        assert case.on_server(env) == [created]


@each_kind
async def test_retain_policy_keeps_the_object(tmp_path: Path, case: Case) -> None:
    async with tenant_harness(tmp_path, case.controller) as env:
        await create_unanswered(env, case, deletionPolicy="Retain")
        await delete_resource(env, case)
        assert (len(case.on_server(env)), env.fake.journal.calls()) == (1, [])


@each_kind
@pytest.mark.parametrize("made", [True, False], ids=["made", "not made"])
async def test_object_of_uncertain_ownership_is_kept_and_reported(tmp_path: Path, case: Case, made: bool) -> None:
    """Trusted namespaces create objects without an ownership marker."""
    async with harness(tmp_path, case.controller) as env:
        await create_unanswered(env, case, "drop_after" if made else "drop_before")
        events = await delete_resource(env, case)
        assert len(case.on_server(env)) == len(events) == made
        assert all("may belong to this resource" in event.message for event in events)


@each_kind
async def test_deletion_waits_for_an_unavailable_server(tmp_path: Path, case: Case) -> None:
    async with tenant_harness(tmp_path, case.controller) as env:
        await create_unanswered(env, case)
        env.fake.faults.add("status", status=503, times=-1)
        await env.delete(case.kind, NAME)
        await env.reconcile_once(NAME)
        assert await env.stored(case.kind, NAME) is not None
        env.fake.faults.clear()
        await env.settle(NAME)
        assert (await env.stored(case.kind, NAME), case.on_server(env)) == (None, [])


@each_kind
async def test_recorded_id_is_deleted_without_a_lookup(tmp_path: Path, case: Case) -> None:
    async with tenant_harness(tmp_path, case.controller) as env:
        await env.create(case.kind, NAME, **case.spec)
        await env.settle(NAME)
        env.fake.journal.clear()
        await delete_resource(env, case)
        assert [line.split()[0] for line in env.fake.journal.calls()] == ["DELETE", "GET"]


@each_kind
@pytest.mark.timeout(900)
async def test_deletion_recovers_from_every_crash_point(tmp_path: Path, case: Case) -> None:
    numbers = itertools.count()

    @contextlib.asynccontextmanager
    async def fresh_harness() -> AsyncIterator[Harness]:
        async with tenant_harness(tmp_path / str(next(numbers)), case.controller) as env:
            await create_unanswered(env, case)
            await env.delete(case.kind, NAME)
            yield env

    async def drive(env: Harness, fence: Fence) -> None:
        if await env.stored(case.kind, NAME) is not None:
            async with env.context(fence) as ctx:
                await reconcile_until_stable(case.controller, ctx, Key(NAMESPACE, NAME))

    async def state(env: Harness) -> Any:
        return await env.stored(case.kind, NAME), case.on_server(env)

    assert await every_crash_point(fresh_harness, drive, state) >= 2
