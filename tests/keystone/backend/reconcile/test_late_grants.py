"""A role that a late request grants again is revoked, because its record outlives the request."""

import pytest
from tests.keystone.roles import granted, group, opened

from moorage.runtime.late_requests import AWAITING_LATE_REQUESTS, LateRequests

pytestmark = pytest.mark.slow


@pytest.fixture(params=["LDAP", "OIDC"])
async def env(request, tmp_path):
    """A backend whose group `staff` has two roles."""
    async with opened(tmp_path) as env:
        if request.param == "LDAP":
            await env.attach_groups("corp", [group("staff", "reader", "member")])
        else:
            await env.attach("corp", "OIDC")
        await env.settle()
        assert roles(env) == {"reader", "member"}
        yield env


def roles(env):
    return {role for _, role, _ in granted(env)}


async def settle_before_the_bound(env):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LateRequests, "may_arrive", lambda *_: True)
        await env.settle()


async def test_role_that_returns_before_the_bound_is_revoked(env):
    before = set(env.cloud.federated.grants)
    await env.edit(groups=[group("staff", "reader")])
    await settle_before_the_bound(env)
    assert roles(env) == {"reader"}
    assert await env.reason("Ready") == "AllReady"

    env.cloud.federated.grants |= before
    await env.settle()
    assert roles(env) == {"reader"}

    env.cloud.federated.grants |= before
    await env.settle()
    assert roles(env) == {"reader", "member"}, "after the bound, it is someone else's role"


@pytest.mark.parametrize("env", ["LDAP"], indirect=True)
async def test_deleted_backend_revokes_a_role_that_returns(env):
    before = set(env.cloud.federated.grants)
    await env.delete()
    await settle_before_the_bound(env)
    assert roles(env) == set()
    assert await env.reason("Ready") == AWAITING_LATE_REQUESTS

    env.cloud.federated.grants |= before
    await env.settle()
    assert roles(env) == set()
    assert await env.get() is None
