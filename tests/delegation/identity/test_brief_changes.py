"""Changes in a real Keystone that are reverted. Whatever a trust survives, a grant survives too."""

from contextlib import contextmanager

import pytest
from tests.real.delegation.cloud import User
from tests.real.directory import CORP, CORP_DOMAIN_CONF, corp
from tests.real.keystone import PASSWORD
from tests.real.process import poll

from moorage.core.errors import ExternalError, InputError
from moorage.delegation import server
from moorage.delegation.grants.grace import MISSING_GRACE
from moorage.delegation.identity.account import RETRY_SOON, check_account
from moorage.delegation.maintenance import maintain

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance]


@contextmanager
def changed(user, what):
    cloud = user.cloud
    if what == "roles":
        rows = cloud.call("GET", f"/role_assignments?user.id={user.id}&include_names")["role_assignments"]
        for row in rows:
            user.unassign(row["role"]["name"])
        yield
        for row in rows:
            user.assign(row["role"]["name"])
    elif what == "password":
        cloud.update("user", user.id, password="another")
        yield
        cloud.update("user", user.id, password=PASSWORD)
    else:
        id = {"user": user.id, "domain": user.domain_id, "project": user.project_id}[what]
        cloud.update(what, id, enabled=False)
        yield
        cloud.update(what, id, enabled=True)


def can_log_in(user, scope):
    """Keystone also revokes the tokens that it issues in the same second as a change, so this validates the token."""
    try:
        user.cloud.call("GET", "/auth/tokens", headers={"X-Subject-Token": user.login(scope)})
    except AssertionError:
        return False
    return True


@pytest.mark.parametrize(
    ("what", "reason"),
    [
        ("roles", "role_lost"),
        ("user", "grantor_disabled"),
        ("domain", "grantor_disabled"),
        ("project", "project_disabled"),
    ],
)
async def test_a_grant_recovers_like_a_trust(start, cloud, what, reason):
    service = await start(delegation={"grace_period": 3600})
    user = cloud.user("member", domain_id=cloud.create("domain"))
    trust = {"OS-TRUST:trust": {"id": user.trust(cloud.bob)}}
    grant = await service.grant(user)

    with changed(user, what):
        assert not can_log_in(cloud.bob, trust)
        assert (await service.redeem(grant)).error == (403, "grant_disabled")
        shown = (await service.show(grant, token=cloud.system_token))["service_grant"]
        assert (shown["enabled"], shown["paused_reason"]) == (True, reason)

    poll(lambda: can_log_in(cloud.bob, trust), what="the trust works again")
    assert (await service.redeem(grant)).status == 200
    assert (await service.show(grant, token=cloud.system_token))["service_grant"]["paused_reason"] is None


async def test_a_missing_directory_user_is_refused_and_gets_a_day(service, cloud, tmp_path, advance):
    domain_id = cloud.create("domain", name="directory")
    with corp(tmp_path / "directory") as directory:

        def rename(old, new, *, keep_cache=False):
            with directory.connection() as connection:
                assert connection.modify_dn(f"uid={old},ou=people,{CORP}", f"uid={new}")
            if not keep_cache:
                cloud.server.reload()  # empties Keystone's cache

        (cloud.server.domains / "keystone.directory.conf").write_text(CORP_DOMAIN_CONF.format(url=directory.url))
        cloud.server.reload()
        [found] = cloud.call("GET", f"/users?domain_id={domain_id}&name=u0")["users"]
        user = User(cloud, found["id"], "u0", domain_id, cloud.create("project", domain_id=domain_id))
        user.assign("member")
        user.token = cloud.login("password", {"user": {"id": user.id, "password": "u0-password"}}, user.scope)
        grant = await service.grant(user)
        subject = {"X-Subject-Token": (await service.redeem(grant)).token}

        rename("u0", "hidden", keep_cache=True)
        cloud.user("member")  # any new assignment empties the cache of assignments, but not that of users
        assert (await service.redeem(grant)).error == (403, "grant_disabled")

        cloud.server.reload()
        assert (await service.redeem(grant)).error == (403, "grant_disabled")
        assert (
            await service.request("GET", "/v3/auth/tokens", token=cloud.account.token, headers=subject)
        ).status == 404

        rename("hidden", "u0")
        assert (await service.redeem(grant)).status == 200

        rename("u0", "hidden")
        await service.redeem(grant)
        advance(MISSING_GRACE)
        await maintain(service.ctx)
        assert await service.state(grant) == "grantor_disabled"


@pytest.mark.parametrize(
    ("what", "exempt"), [("roles", False), ("user", False), ("password", True), ("password", False)]
)
async def test_a_node_recovers_when_its_account_is_repaired(start, cloud, alice, advance, what, exempt):
    account = cloud.user("service", "delegation_reader", project_id=cloud.account.project_id)
    cloud.update("user", account.id, options={"ignore_lockout_failure_attempts": exempt})
    service = await start(keystone={"username": account.name})
    await check_account(service.ctx.keystone.client)
    grant = await service.grant(alice)

    with changed(account, what):
        assert (await service.redeem(grant)).status == 503
        with pytest.raises(InputError, match=r"keystone\.username"):
            await server.check(service.ctx.config, print)

    poll(lambda: can_log_in(account, account.scope), what="the account works again")
    advance(RETRY_SOON.total_seconds())
    if what != "roles" and not exempt:  # frequent retries could lock the account
        with pytest.raises(ExternalError, match=r"keystone\.username"):
            await server.check(service.ctx.config, print)
        assert await service.events("service_grant.create")  # the record of the wait does not disturb the audit log
        advance(45)

    assert (await service.redeem(grant)).status == 200
    await server.check(service.ctx.config, print)
