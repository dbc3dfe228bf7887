"""A deletion that waits for late requests keeps a retained user disabled or demoted, and changes nothing else."""

import pytest
from tests.fakes.pocketid.model import STATIC_OWNER

from moorage.pocketid.user.controller import CONTROLLER
from moorage.runtime.late_requests import LateRequests

from .harness import harness, tenant_harness
from .users import KIND, NAME, create_ready


@pytest.fixture
async def env(request, tmp_path):
    async with getattr(request, "param", harness)(tmp_path, CONTROLLER) as created:
        yield created


async def writes_of_a_deletion(env, *, expects_late_request=True):
    await env.delete(KIND, NAME)
    env.fake.journal.clear()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LateRequests, "may_arrive", lambda *_: expects_late_request)
        await env.reconcile_once(NAME)
    return [entry.method for entry in env.fake.journal.writes()]


@pytest.mark.parametrize(
    ("spec", "drift", "is_repaired"),
    [
        ({"disabled": True}, {"disabled": False}, True),
        ({}, {"isAdmin": True}, True),
        ({}, {"firstName": "Other"}, False),
        ({"admin": True, "disabled": True}, {"firstName": "Other"}, False),
        ({"admin": True}, {"isAdmin": False}, False),
        ({}, {"disabled": True}, False),
    ],
    ids=str,
)
async def test_only_regained_access_is_repaired(env, spec, drift, is_repaired):
    user = await create_ready(env, firstName={"value": "Ada"}, **spec)
    user.settings |= drift
    assert await writes_of_a_deletion(env) == (["PUT"] if is_repaired else [])


async def test_ordinary_deletion_leaves_the_user_alone(env):
    user = await create_ready(env, disabled=True)
    user.settings["disabled"] = False
    assert await writes_of_a_deletion(env, expects_late_request=False) == []


async def test_user_that_could_not_be_read_again_is_not_written(env):
    user = await create_ready(env, disabled=True)
    user.settings["disabled"] = False
    env.fake.faults.add("status", method="GET", path="/api/users/*", status=403, times=-1)
    assert await writes_of_a_deletion(env) == []


async def test_owner_of_the_operators_key_is_never_demoted(env):
    await create_ready(env)
    await env.set_status(KIND, NAME, userID=STATIC_OWNER)
    assert await writes_of_a_deletion(env) == []


@pytest.mark.parametrize("env", [tenant_harness], indirect=True)
async def test_untrusted_namespace_cannot_edit_an_administrator(env):
    user = await create_ready(env)
    user.settings["isAdmin"] = True
    assert await writes_of_a_deletion(env) == []
