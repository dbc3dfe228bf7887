"""No default enables a disabled user, and no namesake's account is taken over."""

from dataclasses import replace

import pytest

from moorage.core.meta import Key
from moorage.core.outcome import Done
from moorage.pocketid.user.controller import CONTROLLER
from moorage.runtime.late_requests import LateRequests
from moorage.runtime.reconciler import Reconciler

from .harness import harness
from .users import KIND, NAME, add_user, create_ready


@pytest.fixture
async def env(tmp_path):
    async with harness(tmp_path, CONTROLLER) as created:
        yield created


@pytest.mark.parametrize("spec", [{}, {"disabled": False}], ids=str)
@pytest.mark.parametrize("is_recorded", [True, False])
async def test_emergency_disable_stays(env, spec, is_recorded):
    user = await create_ready(env, **spec)
    if not is_recorded:
        await env.set_status(KIND, NAME, statedDefaults=None)

    user.settings["disabled"] = True
    await env.edit(KIND, NAME, firstName={"value": "Augusta"})
    for _ in range(2):
        outcome = await env.settle(NAME)
        assert (outcome.reason, user.settings["disabled"]) == ("RestrictionKept", True)

    assert user.settings["firstName"] == "Augusta"
    assert "spec.disabled: true" in outcome.message
    assert ("allow-weaker-settings" if spec else "spec.disabled: false") in outcome.message

    await env.annotate(KIND, NAME, allow_weaker_settings="true")
    assert isinstance(await env.settle(NAME), Done)
    assert not user.settings["disabled"]


async def test_lost_line_enables_nobody_but_a_written_one_does(env):
    user = await create_ready(env, disabled=True)

    await env.edit(KIND, NAME, disabled=None)
    assert ((await env.settle(NAME)).reason, user.settings["disabled"]) == ("RestrictionKept", True)

    await env.edit(KIND, NAME, disabled=False)
    env.fake.faults.add("status", method="UPDATE", path="users/*")
    await env.reconcile_once(NAME)
    assert isinstance(await env.settle(NAME), Done)
    assert not user.settings["disabled"]


async def test_revert_enables_the_user_after_a_crash(env):
    user = await create_ready(env, disabled=False)
    await env.edit(KIND, NAME, disabled=True)

    async with env.context() as ctx:
        with pytest.raises(ZeroDivisionError):
            await Reconciler(replace(CONTROLLER, report=lambda *_: 1 / 0), ctx)(Key(env.namespace, NAME))
    assert user.settings["disabled"]

    await env.edit(KIND, NAME, disabled=False)
    await env.settle(NAME)
    assert not user.settings["disabled"]


async def test_late_request_does_not_undo_a_revert(env, monkeypatch):
    user = await create_ready(env, disabled=True)
    monkeypatch.setattr(LateRequests, "may_arrive", lambda *_: True)
    await env.edit(KIND, NAME, disabled=False)
    await env.settle(NAME)

    user.settings["disabled"] = True
    await env.settle(NAME)
    assert not user.settings["disabled"]


@pytest.mark.parametrize("username", [NAME, "lovelace"])
async def test_namesake_is_not_adopted(env, username):
    user = add_user(env, username, "ada@example.org")
    await env.create(KIND, NAME, admin=True, email={"value": "ada@example.org"})

    outcome = await env.settle(NAME)

    assert outcome.reason == "AdoptionBlocked"
    assert "pocketid.internal/adopt-user" in outcome.message
    assert (user.settings["isAdmin"], env.fake.journal.writes()) == (False, [])


async def test_namesake_of_a_deleted_user_is_not_adopted(env):
    env.fake.store.delete_user((await create_ready(env, admin=True)).id)
    user = add_user(env, NAME, "ada@example.org")

    assert ((await env.settle(NAME)).reason, user.settings["isAdmin"]) == ("AdoptionBlocked", False)
