"""A loss in Keystone pauses a grant, and disables it only if it outlasts the grace period."""

import json
import uuid
from dataclasses import replace

import pytest
from tests.delegation.harness import HEAT, running_service, without_grace
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.errors import Unavailable
from moorage.delegation.grants.lifecycle import recheck
from moorage.delegation.grants.repository import ALL_GRANTS, IN_GRACE
from moorage.delegation.grants.sweep import sweep_grants
from moorage.delegation.identity.models import Project, User
from moorage.delegation.maintenance import maintain
from moorage.delegation.store.base import Transaction

HOUR = 3600
DAY = 86400
LOCAL_USER = static_user(uuid.UUID(int=1).hex)
NO_ROLES = {"roles": {}}
DISABLED_USER = {"user": User(id="id", name="user", domain_id="default", enabled=False)}
DISABLED_PROJECT = {"project": Project(id="id", name="project", domain_id="default", enabled=False)}


class ChangingKeystone(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.change = {}
        self.unreadable = None

    async def access(self, subject):
        if subject.user_id == self.unreadable:
            raise Unavailable("Keystone", "the directory is down")
        return replace(await super().access(subject), **self.change)


@pytest.fixture
def keystone():
    return ChangingKeystone()


@pytest.fixture
async def service(tmp_path, keystone, grace_period):
    async with running_service(
        STATIC_CLOUD, tmp_path, facts=keystone, delegation={"grace_period": grace_period}
    ) as service:
        await service.register()
        yield service


@pytest.fixture
async def grant(service):
    return await service.grant(LOCAL_USER)


async def state(service, grant):
    shown = (await service.show(grant, token="system"))["service_grant"]
    if not shown["enabled"]:
        assert shown["paused_reason"] is None
        return shown["disabled_reason"]
    return f"paused: {shown['paused_reason']}" if shown["paused_reason"] else "enabled"


async def refused(service, grant):
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    return await state(service, grant)


@pytest.mark.parametrize("check", [recheck, maintain])
@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (NO_ROLES, "role_lost"),
        (DISABLED_USER, "grantor_disabled"),
        ({"user": None}, "grantor_disabled"),
        ({"project": None}, "role_lost"),
    ],
)
async def test_a_lasting_loss_disables(service, keystone, grant, advance, change, reason, check):
    keystone.change = change
    assert await refused(service, grant) == f"paused: {reason}"

    advance(HOUR - 100)
    await check(service.ctx)
    assert await state(service, grant) == f"paused: {reason}"

    advance(100)
    await check(service.ctx)
    assert await state(service, grant) == reason


async def test_two_brief_losses_of_an_unused_grant_do_not_add_up(service, keystone, grant, advance):
    await maintain(service.ctx)  # the next pass of the general sweep is an hour away
    keystone.change = NO_ROLES
    await recheck(service.ctx)
    keystone.change = {}
    await maintain(service.ctx)
    assert await state(service, grant) == "enabled"

    advance(HOUR)
    keystone.change = NO_ROLES
    await recheck(service.ctx)
    assert await state(service, grant) == "paused: role_lost"


async def test_another_cause_has_its_own_grace(service, keystone, grant, advance):
    keystone.change = NO_ROLES
    await recheck(service.ctx)

    advance(HOUR)
    keystone.change = DISABLED_USER
    await recheck(service.ctx)
    assert await state(service, grant) == "paused: grantor_disabled"


async def test_a_disabled_project_only_pauses(service, keystone, grant, advance):
    keystone.change = DISABLED_PROJECT
    await recheck(service.ctx)

    advance(2 * DAY)
    await recheck(service.ctx)
    assert await state(service, grant) == "paused: project_disabled"


@pytest.mark.parametrize("grace_period", [0, HOUR])
@pytest.mark.parametrize(
    ("user", "missing", "check"),
    [(static_user("ann"), "user", recheck), (LOCAL_USER, "user", maintain), (LOCAL_USER, "project", maintain)],
)
async def test_directory_users_and_the_sweep_get_a_day(service, keystone, advance, user, missing, check):
    grant = await service.grant(user)
    keystone.change = {missing: None}
    for seconds in (0, DAY - 100):
        advance(seconds)
        await check(service.ctx)
        assert (await state(service, grant)).startswith("paused")

    advance(100)
    await check(service.ctx)
    assert await service.state(grant) != "enabled"


@without_grace
async def test_without_a_grace_period_a_request_disables_what_the_sweep_paused(service, keystone, grant):
    keystone.change = {"user": None}
    await maintain(service.ctx)
    assert await refused(service, grant) == "grantor_disabled"


@pytest.mark.parametrize("check", [recheck, sweep_grants])
async def test_an_unreadable_user_does_not_stop_other_checks(service, keystone, check):
    grants = [await service.grant(static_user(name)) for name in ("ann", "bob")]
    grants.sort(key=lambda grant: grant["id"])
    keystone.unreadable = grants[0]["grantor_user_id"]
    keystone.change = {"project": None}

    with pytest.raises(Unavailable):
        await check(service.ctx)
    assert [await state(service, grant) for grant in grants] == ["enabled", "paused: role_lost"]


async def test_deletion_has_no_grace(service, keystone, grant):
    keystone.change = NO_ROLES
    await refused(service, grant)
    await service.delete(grant, svid=HEAT)

    keystone.change = {}
    assert (await service.redeem(grant)).error == (400, "invalid_grant")
    assert not await service.ctx.store.scan(IN_GRACE, limit=1)


async def test_an_older_node_may_rewrite_a_paused_grant(service, keystone, grant):
    keystone.change = NO_ROLES
    await refused(service, grant)
    keystone.change = {}

    [entry] = await service.ctx.store.get(ALL_GRANTS + grant["id"])
    record = json.loads(entry.value)
    del record["loss"]
    await service.ctx.store.commit(Transaction(writes={entry.key: json.dumps(record).encode()}))

    await maintain(service.ctx)
    assert not await service.ctx.store.scan(IN_GRACE, limit=1)
