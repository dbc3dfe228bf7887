"""An SVID identifies only the client that is registered for it, and a JWT-SVID does so only once."""

import time
from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest
from structlog.testing import capture_logs
from tests.delegation.harness import HEAT, spiffe_id
from tests.delegation.tokens.world import client

from moorage.delegation import metrics
from moorage.delegation.clients.authentication import (
    AuthenticatedClient,
    authenticate_assertion,
    authenticate_svid,
    caller_from_svid,
    reload_client,
)
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE
from moorage.delegation.errors import ApiError, WrongClock
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.ratelimit import RateLimiter
from moorage.delegation.spiffe.dev import DevAuthority
from moorage.delegation.spiffe.ids import parse_id
from moorage.delegation.store.base import delete_expired

pytestmark = pytest.mark.asyncio(loop_scope="module")

REFUSED = (401, "invalid_client", "client authentication failed")
USED = (401, "invalid_client", "client_assertion: already used; fetch a new JWT-SVID")
RESTORED = (401, "invalid_client", "client_assertion: issued before the store was restored; fetch a new JWT-SVID")
NOT_ENABLED = (400, "unauthorized_client", "grant_type: not enabled in this client's delegation policy")
OTHER = spiffe_id("other")
ANY_SERVICE = spiffe_id("*")


def heat(**fields):
    return client().model_copy(update=fields)


JWT_CLIENT = heat(token_endpoint_auth_method="private_key_jwt")


@pytest.fixture(autouse=True)
def isolated(world):
    """Each test has a mock audit log, and its own rate limit of two requests."""
    config = world.ctx.config
    limit = {"token_rate_limit_burst_size": 2, "token_rate_limit_replenish_per_minute": 1}
    config = config.model_copy(update={"oauth2": config.oauth2.model_copy(update=limit)})
    world.ctx = replace(world.ctx, config=config, limiter=RateLimiter(), audit=Mock())


async def result(request):
    """Return the ID of the client, or the status, code and message of the refusal."""
    try:
        found = await request
    except ApiError as error:
        return error.status, error.code, str(error)
    return (found.caller if isinstance(found, AuthenticatedClient) else found).client_id


async def connect(world, svid=HEAT, method="tls_client_auth", domain_id="default", claimed_id=""):
    return await result(authenticate_svid(world.ctx, parse_id(svid), method, domain_id, claimed_id))


def assertion(world, svid=HEAT, path="/oauth2/default/token", **claims):
    authority = DevAuthority.load(world.ctx.config.spiffe.bundle_file.parent)
    return authority.jwt_svid(svid, f"{world.ctx.config.oauth2.public_endpoint}/v4{path}", **claims)


async def present(world, text, domain_id="default", claimed_id=""):
    return await result(authenticate_assertion(world.ctx, text, domain_id, claimed_id))


ACCEPTED_SVIDS = {
    "the registered ID": (heat(), {}),
    "a matching pattern": (heat(spiffe_ids=(ANY_SERVICE,)), {"svid": OTHER}),
    "the client's own client_id": (heat(), {"claimed_id": "heat"}),
    "an endpoint without a domain": (heat(), {"domain_id": None}),
    "another domain with cross_domain": (client(cross_domain=True), {"domain_id": "other"}),
}
REFUSED_SVIDS = {
    "an unregistered ID": (heat(), {"svid": OTHER}, "no enabled client"),
    "a disabled client": (heat(enabled=False), {}, "no enabled client"),
    "another method": (JWT_CLIENT, {}, "registered for private_key_jwt"),
    "another client_id": (heat(), {"claimed_id": "aodh"}, "names another client"),
    "another domain": (heat(), {"domain_id": "other"}, "serves only 'default'"),
}


@pytest.mark.parametrize(("registered", "options"), ACCEPTED_SVIDS.values(), ids=ACCEPTED_SVIDS)
async def test_svid_identifies_its_client(world, registered, options):
    await world.save(registered)

    assert await connect(world, **options) == "heat"


@pytest.mark.parametrize(("registered", "options", "reason"), REFUSED_SVIDS.values(), ids=REFUSED_SVIDS)
async def test_only_the_log_has_the_reason_for_a_refusal(world, registered, options, reason):
    await world.save(registered)

    with capture_logs() as logs:
        assert await connect(world, **options) == REFUSED

    [entry] = logs
    assert (entry["event"], entry["spiffe_id"]) == ("client_authentication_failed", options.get("svid", HEAT))
    assert reason in entry["reason"]


async def test_unregistered_svid_is_limited_before_the_lookup(world, monkeypatch):
    assert [await connect(world) for _ in range(3)] == ["heat"] * 3
    assert [await connect(world, OTHER) for _ in range(2)] == [REFUSED] * 2
    assert await connect(world, spiffe_id("third")) == REFUSED

    monkeypatch.setattr(world.ctx.clients, "find_by_svid", pytest.fail)
    assert (await connect(world, OTHER))[:2] == (429, "rate_limited")


@pytest.mark.parametrize(
    ("path", "domain_id", "is_accepted"),
    [
        ("/oauth2/default/token", "default", True),
        ("", None, True),
        ("", "default", False),
        ("/oauth2/default/token", None, False),
        ("/oauth2/other/token", "default", False),
    ],
)
async def test_assertion_must_name_the_endpoint(world, path, domain_id, is_accepted):
    await world.save(JWT_CLIENT)

    found = await present(world, assertion(world, path=path), domain_id)

    assert found == "heat" if is_accepted else "aud must contain" in found[2]


async def test_assertion_of_a_refused_client_is_not_used_up(world):
    text = assertion(world)
    assert await present(world, text) == REFUSED  # the client is registered for mutual TLS

    await world.save(JWT_CLIENT)
    assert await present(world, text, claimed_id="aodh") == REFUSED
    assert await present(world, assertion(world, path="/oauth2/other/token"), "other") == REFUSED
    assert await present(world, text) == "heat"


async def test_assertion_needs_a_trust_bundle(world):
    await world.save(JWT_CLIENT)
    world.ctx = replace(world.ctx, bundles=None)

    assert await present(world, assertion(world)) == REFUSED


async def test_assertion_needs_a_correct_clock(world):
    await world.save(JWT_CLIENT)
    world.keystone.check_clock = AsyncMock(side_effect=WrongClock(600))

    assert (await present(world, assertion(world)))[:2] == (503, "temporarily_unavailable")


@pytest.mark.parametrize(("issued", "expected"), [(-1, RESTORED), (0, RESTORED), (1, "heat")])
async def test_assertion_must_be_newer_than_a_restore(world, issued, expected):
    await world.save(JWT_CLIENT)
    now = int(time.time())
    world.ctx = replace(world.ctx, opener=replace(world.ctx.opener, restored_at=now))

    assert await present(world, assertion(world, iat=now + issued, exp=now + 60)) == expected


async def test_every_replay_is_counted_but_few_are_audited(world):
    def replays():
        return metrics.REGISTRY.get_sample_value("moorage_delegation_assertion_replays_total")

    await world.save(JWT_CLIENT.model_copy(update={"spiffe_ids": (ANY_SERVICE,)}))
    before = replays()

    for svid in (HEAT, OTHER):
        text = assertion(world, svid)
        assert [await present(world, text) for _ in range(4)] == ["heat", USED, USED, USED]

    assert replays() == before + 6
    audited = [call.args for call in world.ctx.audit.enqueue.call_args_list]
    assert [event.initiator.spiffe_id for event, *_ in audited] == [HEAT, HEAT, OTHER, OTHER]
    event, *outcome = audited[0]
    assert (event.name, event.details) == ("client_assertion.replay", {"domain_id": "default"})
    assert outcome == ["failure", "invalid_client"]


@pytest.mark.parametrize(("seconds_after_expiry", "expected"), [(180, USED), (182, "heat")])
async def test_use_is_recorded_for_three_clock_skews_after_expiry(world, advance, seconds_after_expiry, expected):
    await world.save(JWT_CLIENT)
    jti = f"kept for {seconds_after_expiry}"
    assert await present(world, assertion(world, jti=jti, exp=int(time.time()) + 10)) == "heat"

    advance(10 + seconds_after_expiry)
    await delete_expired(world.ctx.store, time.time())

    assert await present(world, assertion(world, jti=jti)) == expected


RELOADS = {
    "no change": (heat(), SERVICE_GRANT, "heat"),
    "a pattern in place of the ID": (heat(spiffe_ids=(ANY_SERVICE,)), SERVICE_GRANT, "heat"),
    "a removed ID": (heat(spiffe_ids=(OTHER,)), SERVICE_GRANT, REFUSED),
    "a disabled client": (heat(enabled=False), SERVICE_GRANT, REFUSED),
    "another domain": (heat(domain_id="other"), SERVICE_GRANT, REFUSED),
    "grants turned off": (client(service_grants=False), SERVICE_GRANT, NOT_ENABLED),
    "exchanges turned off": (client(on_behalf_of=False), TOKEN_EXCHANGE, NOT_ENABLED),
}


@pytest.mark.parametrize(("changed", "grant_type", "expected"), RELOADS.values(), ids=RELOADS)
async def test_change_during_a_request_takes_effect(world, changed, grant_type, expected):
    service = AuthenticatedClient(heat(), parse_id(HEAT))
    await world.save(changed)

    assert await result(reload_client(world.ctx, service, "default", grant_type)) == expected


async def test_client_without_a_record_is_refused(world):
    service = AuthenticatedClient(client(client_id="unknown"), parse_id(HEAT))

    assert await result(reload_client(world.ctx, service, "default", SERVICE_GRANT)) == REFUSED


PEERS = {
    "a client": (heat(), HEAT, (), "heat", False),
    "a client of JWT-SVIDs": (JWT_CLIENT, HEAT, (), "", False),
    "an unregistered peer": (heat(), OTHER, (HEAT,), "", False),
    "a resolver": (heat(), OTHER, (HEAT, OTHER), "", True),
    "a client that is a resolver by pattern": (heat(), HEAT, (ANY_SERVICE,), "heat", True),
}


@pytest.mark.parametrize(("registered", "svid", "resolvers", "client_id", "is_resolver"), PEERS.values(), ids=PEERS)
async def test_tls_peer_has_only_its_registered_rights(world, registered, svid, resolvers, client_id, is_resolver):
    await world.change(registered, {"resolver_spiffe_ids": resolvers})

    caller = await caller_from_svid(world.ctx, parse_id(svid))

    assert caller == Caller(AuthType.SVID, client_id=client_id, spiffe_id=svid, is_resolver=is_resolver)
