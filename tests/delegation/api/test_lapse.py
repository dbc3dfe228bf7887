"""A lapsed single sign-on membership only pauses a grant, even without a grace period. A removal disables it."""

import json
from asyncio import to_thread
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from urllib.parse import urlencode

import pytest
from tests.delegation.commands import invoke, run
from tests.delegation.federated import TTL_MINUTES, FederatedUser, trust_works
from tests.delegation.harness import without_grace
from tests.delegation.workloads import harness as workloads

from moorage.console.batch import Batch
from moorage.delegation.admin import stacks
from moorage.delegation.grants.lifecycle import recheck
from moorage.delegation.grants.repository import IN_GRACE, record_key
from moorage.delegation.maintenance import maintain
from moorage.delegation.store.base import Transaction

pytestmark = [pytest.mark.e2e, pytest.mark.filterwarnings("ignore:.*[Ii]nflux")]
LAPSED = "paused: membership_lapsed"
DAY = 86400


@pytest.fixture
def user(cloud):
    return FederatedUser(cloud)


async def state(service, grant):
    shown = (await service.show(grant, token=service.cloud.system_token))["service_grant"]
    return f"paused: {shown['paused_reason']}" if shown["paused_reason"] else shown["disabled_reason"] or "enabled"


async def refused(service, grant):
    assert (await service.redeem(grant)).error == (403, "grant_disabled")
    return await state(service, grant)


async def store_as_release_0_4(service, grant, **fields):
    [entry] = await service.ctx.store.get(record_key(grant["id"]))
    record = json.loads(entry.value) | fields
    record.pop("federation", None)
    await service.ctx.store.commit(Transaction(writes={entry.key: json.dumps(record).encode()}))


async def test_grants_survive_a_lapse_as_a_trust_does(start, cloud, user, advance):
    service = await start(workloads=workloads.CEILING)
    cluster = workloads.Issuer()
    trust = user.trust(cloud.bob)
    used, unused, older = [await service.grant(user) for _ in range(3)]
    to_cluster = await workloads.grant(service, user, cluster.grantee())
    await store_as_release_0_4(service, older)

    user.stay_away()
    assert not trust_works(cloud.bob, trust)
    assert await refused(service, used) == await refused(service, older) == LAPSED
    assert (await workloads.log_in(service, user.project_id, cluster)).error == (401, "grant_disabled")

    user.sign_on(user.group_id)  # Keystone now lists the group, but its cache still lacks the roles
    assert await refused(service, used) == LAPSED

    user.stay_away()
    await recheck(service.ctx, user_id=user.id)
    advance(3 * DAY)
    await maintain(service.ctx)
    assert {await state(service, grant) for grant in (used, unused, older, to_cluster)} == {LAPSED}

    user.come_back()
    assert trust_works(cloud.bob, trust)
    assert {(await service.redeem(grant))["scope"] for grant in (used, unused, older)} == {"member reader"}
    assert (await workloads.log_in(service, user.project_id, cluster)).status == 201
    assert await state(service, used) == "enabled"


@pytest.mark.acceptance
async def test_the_sweep_rescues_a_grant_that_an_older_release_paused(service, user):
    grant = await service.grant(user)
    user.stay_away()
    since = (datetime.now(UTC) - timedelta(days=2)).isoformat()
    loss = {"reason": "role_lost", "missing": None, "disables": True, "since": since, "confirmed_at": since}
    await store_as_release_0_4(service, grant, loss=loss)

    await maintain(service.ctx)

    assert await state(service, grant) == LAPSED
    assert not await service.ctx.store.scan(IN_GRACE, limit=1)
    assert (await service.ctx.grants.get(grant["id"])).loss.reason == "role_lost", "older nodes must still parse it"


@pytest.mark.parametrize(
    "inherit_from", ["parent", *(pytest.param(source, marks=pytest.mark.acceptance) for source in (None, "domain"))]
)
@without_grace
async def test_removing_the_groups_role_during_a_lapse_disables(service, cloud, inherit_from):
    user = FederatedUser(cloud, inherit_from=inherit_from)
    grants = [await service.grant(user, roles=[{"name": "reader"}]) for _ in range(2)]
    await store_as_release_0_4(service, grants[0])

    user.stay_away()
    assert [await refused(service, grant) for grant in grants] == [LAPSED] * 2

    cloud.call("DELETE", user.group_role)
    assert [await refused(service, grant) for grant in grants] == ["role_lost"] * 2


@pytest.mark.parametrize("keeps_a_group", [True, False])
async def test_a_login_without_the_group_disables(start, cloud, user, advance, keeps_a_group):
    service = await start(delegation={"grace_period": 3600})
    grant = await service.grant(user)

    user.sign_on(cloud.create("group", domain_id=user.domain_id) if keeps_a_group else None)
    assert await refused(service, grant) == "paused: role_lost"

    user.stay_away()
    advance(DAY)
    assert await refused(service, grant) == "role_lost"


@pytest.mark.parametrize("source", ["assignment", pytest.param("membership", marks=pytest.mark.acceptance)])
@without_grace
async def test_removing_a_permanent_role_disables(service, cloud, user, source):
    staff = cloud.create("group", domain_id=user.domain_id)
    role = f"roles/{cloud.roles['member']}"
    cloud.call("PUT", f"/projects/{user.project_id}/groups/{staff}/{role}")
    direct = f"/projects/{user.project_id}/users/{user.id}/{role}"
    path = direct if source == "assignment" else f"/groups/{staff}/users/{user.id}"
    cloud.call("PUT", path)

    grant = await service.grant(user)
    assert not grant.keys() & {"notice", "membership_expires_at"}
    await store_as_release_0_4(service, grant)
    await maintain(service.ctx)

    user.stay_away()
    cloud.call("DELETE", user.group_role)
    cloud.call("DELETE", path)
    assert await refused(service, grant) == "role_lost"


async def test_unreadable_groups_never_disable(service, proxy, user):
    grant = await service.grant(user)
    user.stay_away()
    assert await refused(service, grant) == LAPSED

    for status in (403, 500):
        proxy.respond("/groups", status, {"error": {"code": status, "title": "Refused", "message": "no"}})
        assert (await service.redeem(grant)).status == 503
        assert await state(service, grant) == LAPSED


async def test_creation_reports_the_lapse(service, cloud, user):
    grant = await service.grant(user)
    end = datetime.fromisoformat(grant["membership_expires_at"])
    assert (end - datetime.now(UTC)) / timedelta(minutes=1) == pytest.approx(TTL_MINUTES, abs=5)
    assert f"{end:%Y-%m-%dT%H:%M}" in grant["notice"]

    _, warning = await run(service, user, "create heat")
    assert grant["notice"] in warning

    login = {"OS_AUTH_TYPE": "v3token", "OS_AUTH_URL": cloud.url, "OS_TOKEN": user.token}
    login |= {"OS_PROJECT_ID": user.project_id, "OS_DELEGATION_ENDPOINT": service.public}
    assert grant["notice"] in await to_thread(invoke, "grant create heat", stream="stderr", **login)


def test_stacks_of_such_owners_are_listed(cloud, user, alice):
    owned = [
        {
            "id": owner.id,
            "stack_name": "web",
            "project": owner.project_id,
            "stack_owner": owner.name,
            "stack_status": "CREATE_COMPLETE",
        }
        for owner in (user, alice)
    ]

    def read_heat(*path, query=None):
        return {"stacks": [] if "marker" in query else owned} if query else {}

    def read_keystone(*path, query=None):
        return cloud.call("GET", f"/{'/'.join(path)}?{urlencode(query or {})}")

    def listed(*trusts):
        rows = stacks.report(
            SimpleNamespace(read_heat=read_heat, read_keystone=read_keystone), trusts, (), Batch(expected=())
        )
        return [(row["owner"], row["membership_lapses"]) for row in rows]

    trust = {"project_id": user.project_id, "trustor": user.name, "trustor_user_id": user.id, "roles": []}
    assert listed() == listed(trust) == [(user.name, True)]

    user.stay_away()
    assert listed() == [(user.name, True)]

    user.assign("member")
    user.come_back()
    assert listed() == []
