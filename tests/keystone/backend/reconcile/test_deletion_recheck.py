"""Late changes to a domain: a switch to Retain, a successor, or recreation."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.crashpoints import observed
from tests.keystone.backend.harness import BACKENDS, KEY, Harness, conditions, harness
from tests.keystone.backend.ldap_steps import attached, deleted
from tests.keystone.backend.waiting import reconcile_and_get, settle

from moorage.core.meta import JsonObject
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.backend.reconcile.plan import DeleteDomain, DisableDomain
from moorage.runtime.spec import Event, Finalized

RETAIN = {"spec": {"domain": {"deletionPolicy": "Retain"}}}


@pytest.fixture
async def env(tmp_path: Path) -> AsyncIterator[Harness]:
    async with harness(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("edit", [RETAIN, {"metadata": {"finalizers": None}}], ids=["Retain", "let go by hand"])
async def test_edit_during_deletion_keeps_the_domain(env: Harness, edit: JsonObject) -> None:
    """The reconcile started under policy Delete."""
    await deleted(env, deletionPolicy="Delete")
    await env.detach_all()
    async with env.context() as ctx:
        state = await observed(CONTROLLER, ctx, KEY)
        assert state is not None
        state = await CONTROLLER.apply(ctx, state, DisableDomain(state.domain_id))
        await env.client.patch(BACKENDS, KEY, edit)
        answer = CONTROLLER.decide(await CONTROLLER.apply(ctx, state, DeleteDomain(state.domain_id)))
    assert state.domain_id in env.stub.domains
    assert isinstance(answer, Finalized)
    assert edit != RETAIN or answer.events[-1].reason == "DomainLeftDisabled"


async def test_retain_after_a_crash_reports_the_disabled_domain(env: Harness) -> None:
    await deleted(env, deletionPolicy="Delete")
    await settle(env)
    await env.detach_all()
    next(item for item in env.stub.domains.values() if item["name"] == "corp")["enabled"] = False
    await env.client.patch(BACKENDS, KEY, RETAIN)
    events: list[Event] = []
    await settle(env, events)
    assert ["stays disabled" in event.message for event in events] == [True]
    assert (await env.stored(), env.stub.writes()) == (None, [])


async def test_domain_adopted_by_a_successor_is_retained(env: Harness) -> None:
    await deleted(env, deletionPolicy="Delete")
    await env.backend("second", mode="Adopt")
    await reconcile_and_get(env)
    old, events = await reconcile_and_get(env, KEY)
    assert (old, env.stub.writes()) == (None, [])
    assert [(event.reason, "backend second" in event.message) for event in events] == [("DomainRetained", True)]


async def test_mounted_domain_is_not_deleted_early_for_a_successor(env: Harness) -> None:
    await deleted(env, deletionPolicy="Delete")
    await env.backend("second")
    await reconcile_and_get(env)
    await settle(env)
    assert [item["enabled"] for item in env.stub.domains.values()] == [True, True]
    await env.detach_all()
    await settle(env)
    assert conditions((await reconcile_and_get(env))[0])["DomainReady"] == "True/DomainProvisioned"


@pytest.mark.parametrize("mode", ["Manage", "Adopt"])
async def test_recreated_domain_is_ready_after_one_rollout(env: Harness, mode: str) -> None:
    """DomainReady must stay True, or the file would be unmounted and mounted again."""
    if mode == "Adopt":
        env.stub.add("corp")
    status = (await attached(env, mode=mode))["status"]
    assert "domainRenewals" not in status
    del env.stub.domains[status["domainID"]]
    if mode == "Adopt":
        env.stub.add("corp")
    await settle(env)
    found = conditions(await env.stored())
    assert found["DomainReady"].startswith("True")
    assert found["ConfigProjected"] == "False/WaitingForProjection"
    await env.attach(KEY.name)
    await settle(env)
    assert conditions(await env.stored())["Ready"] == "True/AllReady"
