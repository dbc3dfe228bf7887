"""An omitted `customClaims` removes only the claims that the manifest declared before."""

from dataclasses import replace

import pytest

from moorage.core.meta import Key
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.user.controller import CONTROLLER as USERS
from moorage.pocketid.usergroup.controller import CONTROLLER as GROUPS
from moorage.runtime.late_requests import LateRequests
from moorage.runtime.reconciler import Reconciler

from . import groups, users
from .harness import harness

DECLARED = [{"key": "role", "value": "editor"}]
ROLE = ("role", "editor")
MANUAL = ("tier", "gold")


@pytest.fixture(params=[users, groups], ids=["user", "group"])
def kind(request):
    return request.param


@pytest.fixture
async def env(tmp_path, kind):
    async with harness(tmp_path, USERS if kind is users else GROUPS) as created:
        yield created


async def edit(env, kind, **spec):
    await env.edit(kind.KIND, kind.NAME, **spec)
    await env.settle(kind.NAME)


async def test_manual_claims_stay_until_an_empty_list_is_written(env, kind):
    item = await kind.create_ready(env)
    item.claims = [MANUAL]

    await env.settle(kind.NAME)
    assert item.claims == [MANUAL]

    await edit(env, kind, customClaims=[])
    assert item.claims == []


async def test_dropped_claim_is_removed_once(env, kind):
    item = await kind.create_ready(env, customClaims=DECLARED)
    item.claims = [ROLE, MANUAL]

    await edit(env, kind, customClaims=None)
    assert item.claims == [MANUAL]

    item.claims = [ROLE, MANUAL]
    await env.settle(kind.NAME)
    assert item.claims == [ROLE, MANUAL]


@pytest.mark.parametrize("kind", [users], ids=["user"])
async def test_dropped_claim_is_removed_together_with_a_profile_edit(env, kind, monkeypatch):
    """Unlike the fake, Pocket-ID responds to a user's update without their claims."""
    update_user = PocketID.update_user

    async def update_without_claims(*arguments):
        return replace(await update_user(*arguments), claims=())

    monkeypatch.setattr(PocketID, "update_user", update_without_claims)
    user = await kind.create_ready(env, customClaims=DECLARED)
    user.claims = [ROLE, MANUAL]

    await edit(env, kind, customClaims=None, firstName={"value": "Augusta"})
    assert user.claims == [MANUAL]


async def test_failed_removal_is_repeated(env, kind):
    item = await kind.create_ready(env, customClaims=DECLARED)
    await env.edit(kind.KIND, kind.NAME, customClaims=None)
    env.fake.faults.add("status", method="UPDATE", path="custom-claims/*", status=400)

    await env.reconcile_once(kind.NAME)
    assert item.claims == [ROLE]

    await env.settle(kind.NAME)
    assert item.claims == []


async def test_claim_written_before_a_crash_is_removed(env, kind):
    item = await kind.create_ready(env)
    await env.edit(kind.KIND, kind.NAME, customClaims=DECLARED)

    async with env.context() as ctx:
        with pytest.raises(ZeroDivisionError):
            await Reconciler(replace(env.controller, report=lambda *_: 1 / 0), ctx)(Key(env.namespace, kind.NAME))
    assert item.claims == [ROLE]

    await edit(env, kind, customClaims=None)
    assert item.claims == []


async def test_late_request_does_not_restore_a_dropped_claim(env, kind, monkeypatch):
    item = await kind.create_ready(env, customClaims=DECLARED)
    monkeypatch.setattr(LateRequests, "may_arrive", lambda *_: True)
    await edit(env, kind, customClaims=None)

    item.claims = [ROLE]
    await env.settle(kind.NAME)
    assert item.claims == []


async def test_move_forgets_the_declared_keys(env, kind):
    item = await kind.create_ready(env, customClaims=DECLARED)
    await env.set_status(kind.KIND, kind.NAME, instance={"name": "previous"})

    await edit(env, kind, customClaims=None)
    assert item.claims == [ROLE]
