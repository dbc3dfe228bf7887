"""Each group, API and user has one owning resource, even when reconciles overlap, and only that one deletes it."""

import asyncio
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid.model import STATIC_OWNER

from moorage.core.meta import Key
from moorage.pocketid.user.controller import CONTROLLER as USER_CONTROLLER
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .harness import NAMESPACE, Harness, harness, ready_status, tenant_harness
from .kinds import CASES, NAME, Case, delete_resource

USER = Case(
    "User", USER_CONTROLLER, {"username": {"value": "ann"}, "deletionPolicy": "Delete"}, "users", "users", "userID"
)
KINDS = (replace(CASES[0], spec={"name": "staff"}), CASES[1], USER)
each_kind = pytest.mark.parametrize("case", KINDS, ids=[item.kind for item in KINDS])
ID = "00000002-0000-4000-8000-000000000000"


def ids(env: Harness, case: Case) -> list[str]:
    """Return the IDs in Pocket-ID, except the static API key's user."""
    return [item.id for item in case.on_server(env) if item.id != STATIC_OWNER]


async def reconcile_concurrently(env: Harness, names: list[str]) -> None:
    """Reconcile the resources concurrently. All of them observe before any of them writes."""
    barrier = asyncio.Barrier(len(names))

    async def observe(ctx: Any, key: Key) -> Any:
        state = await env.controller.observe(ctx, key)
        await barrier.wait()
        return state

    async with env.context() as ctx:
        reconciler = Reconciler(replace(env.controller, observe=observe), ctx)
        await asyncio.gather(*(reconciler(Key(NAMESPACE, name)) for name in names))


async def create_claimant(env: Harness, case: Case, name: str) -> None:
    """Create a resource that adopts the object if it exists."""
    await env.create(case.kind, name, **case.spec)
    if case is USER:
        await env.annotate(case.kind, name, adopt_user="true")


async def create_conflicting(env: Harness, case: Case) -> None:
    """Create resource `old`, which owns the object, and resource `new`, which declares the same one."""
    for name in ("old", "new"):
        await create_claimant(env, case, name)
        await env.reconcile_once(name)


async def create_terminating(env: Harness, case: Case, **spec: Any) -> None:
    """Create and reconcile resource `old`, then request its deletion."""
    await env.create(case.kind, "old", **case.spec | spec)
    await env.reconcile_once("old")
    await env.delete(case.kind, "old")


@pytest.mark.slow
@each_kind
@pytest.mark.parametrize(("there", "many"), [(False, 64), (True, 4)], ids=["created", "adopted"])
async def test_one_of_concurrent_duplicates_wins_and_losers_delete_nothing(
    tmp_path: Path, case: Case, there: bool, many: int
) -> None:
    async with harness(tmp_path, case.controller) as env:
        if there:
            await create_terminating(env, case, deletionPolicy="Orphan" if case is USER else "Retain")
            await env.reconcile_once("old")
        names = [f"twin-{number}" for number in range(many)]
        await asyncio.gather(*(create_claimant(env, case, name) for name in names))
        await reconcile_concurrently(env, names)
        stored = (await env.client.list(case.controller.kind.resource)).items
        losers = [item["metadata"]["name"] for item in stored if ready_status(item) == "False/Conflict"]
        assert len(losers) == many - 1
        await env.delete(case.kind, losers[0])
        await env.reconcile_once(losers[0])
        assert await env.stored(case.kind, losers[0]) is None
        assert [item["status"][case.field] for item in stored if case.field in item["status"]] == ids(env, case)


async def test_concurrent_users_with_one_email_do_not_overwrite_each_other(tmp_path: Path) -> None:
    async with harness(tmp_path, USER_CONTROLLER) as env:
        await env.create("User", "ann", email={"value": "it@example.org"})
        await env.create("User", "root", email={"value": "it@example.org"}, admin=True)
        for name in ("ann", "root"):
            await env.annotate("User", name, adopt_user="true")
        await reconcile_concurrently(env, ["ann", "root"])
        assert {ready_status(await env.stored("User", name)) for name in ("ann", "root")} == {
            "True/Reconciled",
            "False/Conflict",
        }
        assert "UPDATE" not in [entry.verb for entry in env.fake.journal.writes()]


@each_kind
async def test_object_adopted_by_a_successor_is_retained(tmp_path: Path, case: Case) -> None:
    async with harness(tmp_path, case.controller) as env:
        await create_terminating(env, case)
        before, events = ids(env, case), list[Event]()
        await create_claimant(env, case, "new")
        await env.reconcile_once("new")
        await env.settle("old", events)
        assert (await env.stored(case.kind, "old"), ids(env, case)) == (None, before)
        assert [event.reason for event in events if "pocket-id/new" in event.message] == ["Retained"]


@each_kind
async def test_successor_racing_a_deletion_ends_with_a_live_object(tmp_path: Path, case: Case) -> None:
    async with harness(tmp_path, case.controller) as env:
        await create_terminating(env, case)
        await create_claimant(env, case, "new")
        await reconcile_concurrently(env, ["old", "new"])
        assert [(await env.stored(case.kind, "new") or {})["status"][case.field]] == ids(env, case)


async def test_resource_deleted_during_create_deletes_its_group(tmp_path: Path) -> None:
    case = CASES[0]
    async with harness(tmp_path, case.controller) as env:
        hold = env.fake.faults.add("hold", method="POST", path=case.path)
        await env.create(case.kind, NAME)
        first = asyncio.create_task(env.reconcile_once(NAME))
        await hold.reached.wait()
        await env.delete(case.kind, NAME)
        hold.release()
        await first
        await env.settle(NAME)
        assert ids(env, case) == []


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize(("where", "spec", "stays"), [
    (harness, {"deletionPolicy": "Delete"}, False),
    (harness, {}, False),
    (tenant_harness, {"deletionPolicy": "Delete", "userID": ID}, False),
    (harness, {"deletionPolicy": "Delete", "userID": ID}, True),
], ids=["generated id", "annotated", "ownership marker", "uncertain"])  # fmt: skip
async def test_user_with_a_lost_create_response_is_deleted_or_reported(
    tmp_path: Path, where: Any, spec: dict[str, Any], stays: bool
) -> None:
    async with where(tmp_path, USER_CONTROLLER) as env:
        env.fake.faults.add("drop_after", method="POST", path=USER.path)
        await env.create("User", NAME, **spec)
        await env.reconcile_once(NAME)
        assert ids(env, USER)
        if not spec:
            await env.annotate("User", NAME, delete_from_pocket_id="true")
        assert len(await delete_resource(env, USER)) == len(ids(env, USER)) == stays


@each_kind
async def test_waiting_resource_inherits_groups_and_apis_but_not_users(tmp_path: Path, case: Case) -> None:
    async with harness(tmp_path, case.controller) as env:
        await create_conflicting(env, case)
        before = ids(env, case)
        await env.delete(case.kind, "old")
        for name in ("old", "new", "old"):
            await env.settle(name)
        assert await env.stored(case.kind, "old") is None
        assert ready_status(await env.stored(case.kind, "new")) == "True/Reconciled"
        assert (ids(env, case) == before) == (case is not USER)


@each_kind
async def test_successor_deleted_before_takeover_leaves_no_orphan(tmp_path: Path, case: Case) -> None:
    async with harness(tmp_path, case.controller) as env:
        await create_conflicting(env, case)
        for name in ("old", "new"):
            await env.delete(case.kind, name)
            await env.settle("old")
        assert ids(env, case) == []


@each_kind
@pytest.mark.parametrize(
    "answer", [{"status": 404, "code": "not_found"}, {"status": 200}], ids=["not found", "success"]
)
async def test_deletion_waits_while_a_gateway_answers(tmp_path: Path, case: Case, answer: dict[str, Any]) -> None:
    async with harness(tmp_path, case.controller) as env:
        await create_terminating(env, case)
        env.fake.faults.add("status", method="DELETE", times=-1, **answer)

        await env.reconcile_once("old")
        assert await env.stored(case.kind, "old") is not None

        env.fake.faults.clear()
        await env.settle("old")
        assert (await env.stored(case.kind, "old"), ids(env, case)) == (None, [])
