"""A locked account is noticed while its token still works, and the check itself locks no account."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.fakes.keystone.strict import StubKeystone
from tests.real.keystone import PASSWORD, keystone

from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.openstack.identity.client import Identity, Login, Tokens
from moorage.openstack.identity.errors import Unauthorized
from moorage.openstack.identity.tokens import RECHECK


class Clock:
    ahead = timedelta()

    def __call__(self):
        return datetime.now(UTC) + self.ahead


def administrator(http, url, password, clock):
    return Identity(http, Login(url, "admin", SecretText(password), retry_rejected=False), Tokens(clock))


async def check(identity):
    await identity.domain_named("Default")
    await identity.recheck_login()


@pytest.fixture
async def refused():
    """A stub that has just refused a recheck, with its client and their clock."""
    clock = Clock()
    async with StubKeystone() as stub, Calls() as http:
        identity = administrator(http, stub.url, stub.password, clock)
        await check(identity)

        stub.password = "refused"
        await check(identity)

        clock.ahead += RECHECK
        with pytest.raises(Unauthorized):
            await check(identity)
        yield stub, identity, clock


async def test_lock_is_reported_without_further_logins_until_the_next_recheck(refused):
    stub, identity, clock = refused
    stub.password = "admin-password"

    with pytest.raises(Unauthorized):
        await check(identity)
    assert (identity.calls["login"], identity.is_rejected) == (2, False)

    clock.ahead += RECHECK
    await check(identity)
    await check(identity)
    assert identity.calls["login"] == 3


async def test_refused_password_is_not_sent_again_once_its_token_is_revoked(refused):
    stub, identity, clock = refused
    stub.tokens.clear()

    for _ in range(2):
        clock.ahead += RECHECK
        with pytest.raises(Unauthorized):
            await check(identity)

    assert (stub.refused_logins, identity.is_rejected) == (1, True)


@pytest.mark.e2e
@pytest.mark.acceptance
async def test_real_keystone_shows_a_lock_only_to_a_login(tmp_path):
    clock = Clock()
    with keystone(tmp_path, conf="[security_compliance]\nlockout_failure_attempts = 2\n") as served:
        async with Calls() as http:
            identity = administrator(http, served.url, PASSWORD, clock)
            await check(identity)

            for _ in range(2):
                with pytest.raises(Unauthorized):
                    await administrator(http, served.url, "guess", clock).own_token()

            [user] = (await identity.call("GET", "/users", params=[("name", "admin")]))["users"]
            assert user["enabled"]

            clock.ahead += RECHECK
            with pytest.raises(Unauthorized):
                await identity.recheck_login()
            assert await identity.domain_named("Default")
