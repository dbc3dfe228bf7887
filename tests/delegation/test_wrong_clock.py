"""A node whose clock differs from Keystone's stops, and harms no other."""

import itertools
import time
from datetime import UTC, datetime, timedelta

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.delegation.harness import HEAT, configure, running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.workloads import harness as workloads

from moorage.delegation import server
from moorage.delegation.bootstrap import create_store
from moorage.delegation.clock import KeystoneClock
from moorage.delegation.ec2.credentials import create_credential, redeem_credential
from moorage.delegation.errors import WrongClock
from moorage.delegation.grants.lifecycle import granted_access, is_orphaned, recheck
from moorage.delegation.identity.account import Account
from moorage.delegation.maintenance import maintain
from moorage.delegation.models import utcnow
from moorage.delegation.roles import NO_CEILING
from moorage.delegation.store.base import Transaction
from moorage.delegation.tokens.chain_revocations import revoked_until
from moorage.delegation.tokens.signing import verify
from moorage.http.client import Calls

ALICE = static_user("alice")


class Keystones:
    """Dates tokens by the real clock. Like servers behind a load balancer, each connection gets the next of `leads`."""

    def __init__(self):
        self.is_up = True
        self.logins = 0
        self._epoch = time.time() - time.monotonic()
        self.set_leads(0)

    def set_leads(self, *leads):
        self._leads = itertools.cycle(leads)
        self._connections = {}

    def now(self):
        return self._epoch + time.monotonic()

    async def handle(self, request):
        if not self.is_up:
            return web.Response(status=503)
        if request.method == "GET":
            return web.json_response({"endpoints": [], "groups": [], "role_inferences": []})

        if request.protocol not in self._connections:
            self._connections[request.protocol] = next(self._leads)
        self.logins += 1
        issued_at = datetime.fromtimestamp(int(self.now() + self._connections[request.protocol]), UTC)
        token = {"issued_at": issued_at.isoformat(), "expires_at": "9000-01-01T00:00:00Z", "user": {"id": "account"}}
        return web.json_response({"token": token}, status=201, headers={"X-Subject-Token": "token"})


@pytest.fixture
async def keystone():
    keystone = Keystones()
    async with RawTestServer(keystone.handle) as served:
        keystone.url = str(served.make_url("/v3"))
        yield keystone


@pytest.fixture
async def node(keystone, tmp_path):
    """A node that has not logged in yet. Only its logins go to `keystone`."""
    async with Calls() as http:
        facts = StaticKeystone()
        facts.client = Account(configure(tmp_path / "account", keystone.url).keystone, http)
        facts.clock = facts.client.clock
        sections = {"workloads": workloads.CEILING, "delegation": {"ec2_credentials": True}}
        async with running_service(STATIC_CLOUD, tmp_path / "node", facts=facts, **sections) as service:
            await service.register()
            yield service


@pytest.fixture
def set_clock(keystone, time_machine):
    return lambda seconds: time_machine.move_to(keystone.now() + seconds, tick=True)


async def readiness(node):
    return [(await node.request("GET", path)).status for path in ("/readyz", "/readyz/all", "/readyz/node")]


async def store_expired_key(node):
    transaction = Transaction()
    transaction.put("expired", keep_until=time.time() - 5)
    await node.ctx.store.commit(transaction)


async def is_key_kept(node):
    await maintain(node.ctx)
    return any(await node.ctx.store.get("expired"))


async def test_a_fast_node_reopens_no_assertion_and_disables_no_grant(node, set_clock):
    await node.register("magnum", jwt=True)
    grant = await node.grant(ALICE, "magnum", expires_at=(utcnow() + timedelta(minutes=9)).isoformat())
    used = node.assertion("magnum")
    assert (await node.redeem(grant, assertion=used)).token

    set_clock(600)
    await maintain(node.ctx)
    set_clock(0)

    assert (await node.redeem(grant, assertion=used)).error == (401, "invalid_client")
    assert await node.state(grant) == "enabled"


@pytest.mark.parametrize(("seconds", "words"), [(1200, "ahead of"), (-120, "behind")])
async def test_a_wrong_node_answers_503_to_all_that_depends_on_time(node, set_clock, seconds, words):
    await node.register("magnum", jwt=True)
    grant = await node.grant(ALICE)
    token = (await node.redeem(grant)).token
    cluster = workloads.Issuer()
    await workloads.grant(node, ALICE, cluster.grantee())
    secret = cluster.token(workloads.audience(node, ALICE.project_id))
    for_token = node.assertion("magnum")
    for_api = node.authority.jwt_svid(HEAT, f"{node.public}/v4")
    revocation = {"operation_revocation": {"client_id": node.client_ids["heat"]}}

    set_clock(seconds)
    responses = [
        await node.redeem(grant, assertion=for_token),
        await node.exchange(ALICE.token),
        await node.request("GET", "/v4/self", headers={"X-Client-Assertion": for_api}),
        await node.request("GET", "/v3/auth/tokens", token=token, headers={"X-Subject-Token": token}),
        await workloads.present(node, ALICE.project_id, secret),
        await node.create_grant(ALICE),
        await node.request("POST", "/v4/operation-revocations", json=revocation, token=ALICE.token),
        await node.admin("POST", "rotate-signing-key"),
        await node.admin("GET", "jwks"),
        await node.admin("GET", "jwks/revocation"),
        await node.request("GET", "/readyz"),
    ]

    assert [response.status for response in responses] == [503] * len(responses)
    assert f"seconds {words} Keystone's" in responses[-1].message
    assert await readiness(node) == [503, 503, 200]


async def test_a_wrong_node_judges_no_grant_or_signature(node, set_clock):
    created = await node.grant(ALICE, expires_at=(utcnow() + timedelta(minutes=9)).isoformat())
    ctx = node.ctx
    grant = await ctx.grants.get(created["id"])
    access, _ = await create_credential(ctx, await verify(ctx, (await node.redeem(created)).token))

    set_clock(600)
    for step in (
        lambda: granted_access(ctx, grant, NO_CEILING),
        lambda: is_orphaned(ctx, grant),
        lambda: recheck(ctx),
        lambda: redeem_credential(ctx, {"access": access}, lambda *_: False),
    ):
        with pytest.raises(WrongClock):
            await step()


async def test_a_wrong_node_still_deletes_grants_and_disables_clients(node, set_clock):
    grant = await node.grant(ALICE)

    set_clock(-600)

    assert (await node.delete(grant, token=ALICE.token)).status == 204
    assert (await node.update(enabled=False)).status == 200


async def test_a_slightly_slow_node_revokes_up_to_keystones_time(node, keystone, set_clock):
    set_clock(-40)
    body = {"operation_revocation": {"client_id": node.client_ids["heat"]}}
    last_login = int(keystone.now())

    assert (await node.request("POST", "/v4/operation-revocations", json=body, token=ALICE.token)).status == 204

    assert await revoked_until(node.ctx.store, ALICE.id, node.client_ids["heat"]) >= last_login


async def test_a_slightly_fast_node_expires_by_keystones_time(node, set_clock):
    await node.ctx.keystone.check_clock()
    set_clock(40)
    await store_expired_key(node)

    assert await is_key_kept(node)


async def test_nothing_expires_before_keystone_has_answered(node, keystone):
    keystone.is_up = False
    await store_expired_key(node)

    assert await is_key_kept(node)
    assert [(await node.admin("GET", "jwks")).status, (await node.request("GET", "/readyz")).status] == [200, 200]

    keystone.is_up = True
    await maintain(node.ctx)
    assert not await is_key_kept(node)


async def test_the_first_request_already_compares_the_clocks(node, set_clock):
    set_clock(-120)

    assert (await node.create_grant(ALICE)).status == 503


@pytest.mark.parametrize("leads", [(600, 0), (0, 600)])
async def test_one_wrong_keystone_of_two_only_postpones_expiry(node, keystone, leads):
    keystone.set_leads(*leads)
    await store_expired_key(node)

    assert (await node.redeem(await node.grant(ALICE))).token
    assert await readiness(node) == [200, 200, 200]
    assert await is_key_kept(node)
    assert keystone.logins == 2


async def test_a_node_resumes_once_keystones_clock_is_corrected(node, keystone):
    keystone.set_leads(600)
    with pytest.raises(WrongClock):
        await node.ctx.keystone.recheck_clock()
    assert await readiness(node) == [503, 503, 200]

    keystone.set_leads(0)
    await maintain(node.ctx)
    assert await readiness(node) == [200, 200, 200]


async def test_check_fails_for_a_wrong_clock_and_warns_of_differing_keystones(keystone, tmp_path):
    config = configure(tmp_path, keystone.url, delegation={"actor_labels": False})
    await create_store(config)

    keystone.set_leads(120)
    with pytest.raises(WrongClock, match=r"1\d\d seconds behind Keystone's"):
        await server.check(config, print)

    warnings = []
    keystone.set_leads(120, 0)
    await server.check(config, print, warnings.append)
    assert any("clocks of its servers differ" in text for text in warnings)


@pytest.fixture
def clock_after(monkeypatch, time_machine):
    """Return a clock at the time 1000, whose logins each took `duration` and showed one of these times."""
    time_machine.move_to(1000, tick=False)
    monkeypatch.setattr(time, "monotonic", lambda: 50)

    def clock_after(*times, duration=0):
        clock = KeystoneClock()
        for issued_at in times:
            clock.record(issued_at, 50 - duration)
        return clock

    return clock_after


@pytest.mark.parametrize(
    ("times", "duration", "verdict"),
    [
        ((), 0, "unknown"),
        ((1060,), 0, "confirmed"),
        ((1061,), 0, "61 seconds behind"),
        ((939,), 0, "confirmed"),
        ((938,), 0, "61 seconds ahead of"),
        ((919,), 20, "confirmed"),
        ((918,), 20, "61 seconds ahead of"),
        ((1061,), 20, "61 seconds behind"),
        ((1000, 2000, 2000, 2000), 0, "unknown"),
        ((1000, 2000, 2000, 2000, 3000), 0, "2000 seconds behind"),
    ],
)
def test_verdicts(clock_after, times, duration, verdict):
    clock = clock_after(*times, duration=duration)

    assert clock.is_confirmed() == (verdict == "confirmed")
    if verdict in ("unknown", "confirmed"):
        clock.check()
    else:
        with pytest.raises(WrongClock, match=f"is {verdict} Keystone's"):
            clock.check()


@pytest.mark.parametrize(
    ("times", "duration", "earliest", "latest"),
    [
        ((), 0, 1000, 1000),
        ((1000,), 4, 1000, 1000),
        ((1000,), 5, 1000, 1006),
        ((1001,), 0, 1000, 1002),
        ((970, 1030), 0, 970, 1031),
    ],
)
def test_bounds_of_the_present(clock_after, times, duration, earliest, latest):
    clock = clock_after(*times, duration=duration)

    assert (clock.earliest(), clock.latest()) == (earliest, latest)
