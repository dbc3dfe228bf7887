"""The list that the filters poll: what adds to it, what it reveals, and what it costs."""

import json

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.errors import Unavailable

ALICE = static_user("alice")
PATH = "/v4/oauth2/default/jwks/revocation"


@pytest.fixture
def sections():
    return {}


@pytest.fixture
async def service(tmp_path, sections):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), **sections) as running:
        await running.register()
        yield running


async def poll(service, cursor=""):
    return await service.request("GET", PATH, params={"after": cursor})


async def test_only_changes_that_can_end_access_are_listed(service, filter_clock):
    grant = await service.grant(ALICE)
    await service.redeem(grant)
    first = await poll(service)
    assert first["changes"] == []

    await service.delete(grant, token=ALICE.token)
    await service.update(enabled=False)
    filter_clock.advance(0.5)
    second = await poll(service, first["cursor"])

    assert len(set(second["changes"])) == 2
    assert (await poll(service, second["cursor"]))["changes"] == []


async def test_list_names_no_user_project_or_grant(service):
    grants = [await service.grant(user) for user in (ALICE, static_user("bob"))]
    for grant in grants:
        await service.delete(grant, token="system")
    for user in ("alice", "bob"):
        body = {"operation_revocation": {"client_id": service.client_ids["heat"]}}
        assert (await service.request("POST", "/v4/operation-revocations", json=body, token=user)).status == 204

    response = await poll(service)

    text = json.dumps(response.body)
    assert [name for name in ("alice", "bob", *(grant["id"][:8] for grant in grants)) if name in text] == []
    assert len(response["changes"]) == 3


async def test_repeated_change_is_listed_once_per_response(service, filter_clock):
    cursor = ""
    for _ in range(2):
        for enabled in (False, True, False):
            await service.update(enabled=enabled)
        filter_clock.advance(0.5)

        response = await poll(service, cursor)
        assert len(response["changes"]) == 1
        cursor = response["cursor"]


async def test_proxies_may_not_cache_the_list(service):
    assert (await poll(service)).headers["Cache-Control"] == "no-store"


async def test_request_without_a_cursor_gets_only_token_ids(service):
    assert (await service.request("GET", PATH)).body == {"revoked_jtis": []}


async def test_node_that_lost_its_store_serves_no_old_list(service, filter_clock, monkeypatch):
    async def unavailable(*_keys):
        raise Unavailable("store", "down")

    assert (await poll(service)).status == 200

    monkeypatch.setattr(service.ctx.store, "get", unavailable)
    filter_clock.advance(0.5)

    assert (await poll(service)).status == 503


@pytest.mark.parametrize(
    "sections", [{"rate_limit_global_ip": {"enabled": True, "burst_size": 6, "replenish_rate_per_second": 1}}]
)
async def test_address_limit_spares_only_a_continued_poll(service):
    await service.update(enabled=False)
    cursor = (await poll(service))["cursor"]

    assert {(await poll(service, cursor)).status for _ in range(40)} == {200}
    assert 429 in {(await poll(service)).status for _ in range(40)}
