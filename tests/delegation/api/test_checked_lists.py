"""A list with `X-Check-Access` shows what a redemption would find, and changes nothing."""

import asyncio

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.grants import checks

ALICE = static_user("alice")


class CountingKeystone(StaticKeystone):
    def __init__(self):
        super().__init__()
        self.read_users, self.hung_users = [], set()

    async def access(self, subject):
        self.read_users.append(subject.user_id)
        if subject.user_id in self.hung_users:
            await asyncio.Event().wait()
        return await super().access(subject)


@pytest.fixture
def keystone():
    return CountingKeystone()


@pytest.fixture
async def service(tmp_path, keystone):
    async with running_service(STATIC_CLOUD, tmp_path, facts=keystone) as running:
        await running.register()
        yield running


async def checked(service, token="alice", **query):
    headers = {"X-Check-Access": "true"}
    response = await service.request("GET", "/v4/service-grants", token=token, headers=headers, params=query)
    return {grant["id"]: grant.get("check") for grant in response["service_grants"]}


async def test_lost_role_is_shown_and_starts_no_grace_period(service, keystone):
    id = (await service.grant(ALICE))["id"]

    keystone.live = {"reader"}
    assert await checked(service) == {id: {"refusal": None, "role_ids": ["reader"]}}

    keystone.live = {"operator"}
    assert await checked(service, status="paused") == {id: {"refusal": "role_lost", "role_ids": []}}
    assert await checked(service, status="active") == {}
    assert (await service.ctx.grants.get(id)).loss is None


async def test_returned_role_is_shown_before_the_next_redemption(service, keystone):
    grant = await service.grant(ALICE)
    keystone.live = {"operator"}
    assert (await service.redeem(grant)).status == 403

    keystone.live = {"member"}
    assert list(await checked(service, status="active")) == [grant["id"]]


async def test_each_grant_gets_the_limits_of_its_own_service(service):
    await service.register("aodh")
    await service.register("mistral")
    grants = [await service.grant(ALICE, name) for name in ("heat", "aodh", "mistral")]
    await service.update("aodh", enabled=False)
    await service.set_policy("mistral", max_roles=[{"name": "reader"}])

    results = await checked(service)

    assert [tuple(results[grant["id"]].values()) for grant in grants] == [
        (None, ["member", "reader"]),
        ("client_disabled", []),
        (None, ["reader"]),
    ]


async def test_equal_grants_share_a_check_and_a_plain_list_has_none(service, keystone):
    for _ in range(3):
        await service.grant(ALICE)
    keystone.read_users.clear()

    plain = await service.request("GET", "/v4/service-grants", token="alice")
    assert (keystone.read_users, [grant for grant in plain["service_grants"] if "check" in grant]) == ([], [])

    assert len(await checked(service, status="active")) == 3
    assert keystone.read_users == ["alice"]


async def test_hung_directory_leaves_only_its_users_unchecked(service, keystone, monkeypatch):
    monkeypatch.setattr(checks, "TIME_LIMIT", 0.5)
    hung, healthy = [(await service.grant(user))["id"] for user in (ALICE, static_user("bob"))]
    keystone.hung_users = {"alice"}

    results = await checked(service, token="system")

    assert (results[hung], results[healthy]["refusal"]) == (None, None)
