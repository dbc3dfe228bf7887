"""Late changes to a domain: a switch to Retain, a successor, or recreation."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from tests.crashpoints import observed

from moorage.core.meta import JsonObject
from moorage.keystone.backend import CONTROLLER
from moorage.keystone.backend.state import DeleteDomain, DisableDomain
from moorage.runtime.spec import Event, Finalized

from .scene import BACKENDS, KEY, Scene, conditions, scene
from .test_conflicts import look
from .test_reconcile import attached, deleted
from .waiting import settle

RETAIN = {"spec": {"domain": {"deletionPolicy": "Retain"}}}


@pytest.fixture
async def here(tmp_path: Path) -> AsyncIterator[Scene]:
    async with scene(tmp_path) as made:
        yield made


@pytest.mark.parametrize("edit", [RETAIN, {"metadata": {"finalizers": None}}], ids=["Retain", "let go by hand"])
async def test_an_edit_while_the_domain_is_being_disabled_saves_it(here: Scene, edit: JsonObject) -> None:
    """The reconcile started under policy Delete."""
    await deleted(here, deletionPolicy="Delete")
    await here.attach()
    async with here.world() as world:
        seen = await observed(CONTROLLER, world, KEY)
        assert seen is not None
        seen = await CONTROLLER.apply(world, seen, DisableDomain(seen.domain_id))
        await here.client.patch(BACKENDS, KEY, edit)
        answer = CONTROLLER.decide(await CONTROLLER.apply(world, seen, DeleteDomain(seen.domain_id)))
    assert seen.domain_id in here.stub.domains
    assert isinstance(answer, Finalized)
    assert edit != RETAIN or answer.events[-1].reason == "DomainLeftDisabled"


async def test_retain_after_a_disabling_that_no_status_knows_says_so(here: Scene) -> None:
    """As after a crash, the domain is not re-enabled."""
    await deleted(here, deletionPolicy="Delete")
    await settle(here)
    await here.attach()
    next(item for item in here.stub.domains.values() if item["name"] == "corp")["enabled"] = False
    await here.client.patch(BACKENDS, KEY, RETAIN)
    told: list[Event] = []
    await settle(here, told)
    assert ["stays disabled" in event.message for event in told] == [True]
    assert (await here.stored(), here.stub.writes()) == (None, [])


async def test_a_domain_that_a_successor_adopts_is_left_to_it(here: Scene) -> None:
    """The deletion policy is overridden, and a warning names the successor."""
    await deleted(here, deletionPolicy="Delete")
    await here.backend("second", mode="Adopt")
    await look(here)
    old, told = await look(here, KEY)
    assert (old, here.stub.writes()) == (None, [])
    assert [(event.reason, "backend second" in event.message) for event in told] == [("DomainRetained", True)]


async def test_a_successor_with_the_same_file_does_not_hasten_the_end_of_a_mounted_domain(here: Scene) -> None:
    """It makes its own once the file has left the pods and the old domain is gone."""
    await deleted(here, deletionPolicy="Delete")
    await here.backend("second")
    await look(here)
    await settle(here)
    assert [item["enabled"] for item in here.stub.domains.values()] == [True, True]
    await here.attach()
    await settle(here)
    assert conditions((await look(here))[0])["DomainReady"] == "True/DomainProvisioned"


@pytest.mark.parametrize("mode", ["Manage", "Adopt"])
async def test_a_domain_that_was_made_anew_is_ready_after_one_roll(here: Scene, mode: str) -> None:
    """Under its old id or another one. DomainReady stays True, or the file would leave the pods and come again."""
    if mode == "Adopt":
        here.stub.add("corp")
    status = (await attached(here, mode=mode))["status"]
    assert "domainRenewals" not in status
    del here.stub.domains[status["domainID"]]
    if mode == "Adopt":
        here.stub.add("corp")
    await settle(here)
    found = conditions(await here.stored())
    assert found["DomainReady"].startswith("True")
    assert found["ConfigProjected"] == "False/WaitingForProjection"
    await here.attach(KEY.name)
    await settle(here)
    assert conditions(await here.stored())["Ready"] == "True/AllReady"
