"""A token never has more than its grant, the grantor's present roles and the grantee's ceiling all allow."""

import time
from dataclasses import replace
from datetime import timedelta

import pytest
from tests.delegation.static_keystone import DOMAIN
from tests.delegation.tokens.world import WORKLOAD, access, client, disabled, grant, outcome

from moorage.delegation.errors import ApiError, Unavailable
from moorage.delegation.grants.inheritance import older_grants, source_of_roles
from moorage.delegation.grants.limits import choose_services, second_hop_warnings
from moorage.delegation.grants.models import ClientGrantee, UserGrantee
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.models import utcnow
from moorage.delegation.store.opening import LIMITED_GRANTS_RESTORED_AT_KEY, RESTORED_AT_KEY
from moorage.delegation.tokens.redemption import redeem_as_user
from moorage.delegation.tokens.request import RedemptionRequest

pytestmark = pytest.mark.asyncio(loop_scope="module")

UNKNOWN = (400, "invalid_grant")
DISABLED = (403, "grant_disabled")
UNAVAILABLE = (503, "temporarily_unavailable")
TO_BOB = grant(grantee=UserGrantee(user_id="bob"))
SERVICES = {
    "a grant and the roles that it implies": ([], {}, "member reader"),
    "more roles than were granted": ([access("admin", "member", "reader")], {}, "member reader"),
    "a lost role": ([access("reader")], {}, "reader"),
    "all roles lost": ([access("operator")], {}, DISABLED),
    "a ceiling": ([client(max_role_ids=("reader",))], {}, "reader"),
    "a narrower scope": ([], {"scope": "reader"}, "reader"),
    "fewer role IDs": ([], {"role_ids": ("reader",)}, "reader"),
    "a wider scope": ([access("admin", "member")], {"scope": "admin"}, (400, "invalid_scope")),
    "a disabled grantor": ([access("member", user_domain=disabled(DOMAIN))], {}, DISABLED),
    "a revoked grant": ([grant(enabled=False)], {}, DISABLED),
    "an unknown grant": ([], {"grant_id": "other"}, UNKNOWN),
    "another domain's endpoint": ([client(cross_domain=True)], {"domain_id": "other"}, UNKNOWN),
    "another client's grant": (
        [grant(grantee=ClientGrantee(client_id="aodh", client_domain_id="default"))],
        {},
        UNKNOWN,
    ),
    "a user's grant": ([TO_BOB], {}, UNKNOWN),
}


@pytest.mark.parametrize(("changes", "request_fields", "expected"), SERVICES.values(), ids=SERVICES)
async def test_redemption_by_a_service(world, changes, request_fields, expected):
    await world.change(*changes)

    assert await outcome(world.redeem(**request_fields)) == expected


RACES = {
    "the grant is deleted": (lambda world: world.delete_grant(), UNKNOWN),
    "the grant is disabled": (lambda world: world.save(grant(enabled=False)), DISABLED),
    "the client is disabled": (lambda world: world.save(client(enabled=False)), (401, "invalid_client")),
    "the ceiling is lowered": (lambda world: world.save(client(max_role_ids=("reader",))), "reader"),
}


@pytest.mark.parametrize(("change", "expected"), RACES.values(), ids=RACES)
async def test_change_during_the_reads_of_keystone_takes_effect(world, change, expected):
    world.keystone.during_read = change(world)

    assert await outcome(world.redeem()) == expected


def bob(**changes):
    return replace(Caller(AuthType.PLAIN, "bob", "default", expires_at=int(time.time()) + 100), **changes)


def redeem_as(world, caller, grant_id="grant", domain_id="default"):
    return redeem_as_user(world.ctx, caller, domain_id, RedemptionRequest(grant_id))


ACROSS_DOMAINS = {"cross_domain_human_grantees": True}
USERS = {
    "the grantee": ({}, {}, {}, "member reader"),
    "another user": ({"user_id": "mallory"}, {}, {}, UNKNOWN),
    "a delegated token of the grantee": ({"auth_type": AuthType.SERVICE_GRANT}, {}, {}, (403, "delegated_chain")),
    "a grantee in another domain": ({"user_domain_id": "partner"}, {}, {}, UNKNOWN),
    "a grantee in another domain, where allowed": ({"user_domain_id": "partner"}, ACROSS_DOMAINS, {}, "member reader"),
    "another domain's endpoint": ({}, ACROSS_DOMAINS, {"domain_id": "other"}, UNKNOWN),
    "an unknown grant": ({}, {}, {"grant_id": "other"}, UNKNOWN),
}


@pytest.mark.parametrize(("caller", "options", "request_fields", "expected"), USERS.values(), ids=USERS)
async def test_redemption_by_a_user(world, caller, options, request_fields, expected):
    await world.change(TO_BOB, options)

    assert await outcome(redeem_as(world, bob(**caller), **request_fields)) == expected


async def test_token_outlives_neither_its_grant_nor_the_grantees_login(world):
    now = int(time.time())
    assert (await world.redeem()).claims.exp == now + world.ctx.config.delegation.service_token_lifetime

    await world.save(grant(expires_in=1))
    assert (await world.redeem()).claims.exp == now + 1

    await world.save(TO_BOB)
    assert (await redeem_as(world, bob())).claims.exp == now + 100
    assert await outcome(redeem_as(world, bob(expires_at=now))) == UNKNOWN


@pytest.mark.parametrize(
    ("limit", "requested", "expected"),
    [
        ((), (), "openstack-apis:default"),
        ((), ("image",), ["openstack-apis:default:image"]),
        (("image",), (), ["openstack-apis:default:image"]),
        (("compute", "image"), ("image",), ["openstack-apis:default:image"]),
    ],
)
async def test_audience_is_within_the_limit(world, limit, requested, expected):
    await world.save(grant(services=limit))

    assert (await world.redeem(audience=requested)).claims.aud == expected


async def test_audience_cannot_exceed_the_limit(world):
    await world.save(grant(services=("image",)))

    assert await outcome(world.redeem(audience=("compute",))) == (400, "invalid_target")


RESTORES = {
    "no restore": (("image",), None, None, True),
    "a restore by an older release": (("image",), 0, None, False),
    "a restore by an older release, after a full one": (("image",), 5, 2, False),
    "a full restore": (("image",), 5, 5, True),
    "a restore before the grant's creation": (("image",), -1, None, True),
    "a grant without a limit, which every release restores": ((), 5, None, True),
}


@pytest.mark.parametrize(("limit", "restored", "fully_restored", "works"), RESTORES.values(), ids=RESTORES)
async def test_limited_grant_that_may_have_been_revoked_gives_no_access(world, limit, restored, fully_restored, works):
    """The times of the restores are in seconds after the grant's creation."""
    await world.save(grant(services=limit))
    earlier = await world.redeem()

    times = {RESTORED_AT_KEY: restored, LIMITED_GRANTS_RESTORED_AT_KEY: fully_restored}
    await world.write({key: b"%d" % (time.time() + delay) for key, delay in times.items() if delay is not None})

    if works:
        assert await outcome(world.redeem()) == "member reader"
        assert await world.roles_of(earlier) == ["member", "reader"]
    else:
        assert await outcome(world.redeem()) == UNAVAILABLE
        with pytest.raises(Unavailable):
            await world.roles_of(earlier)


async def test_use_is_recorded_every_five_minutes(world, advance):
    start = time.time()

    recorded = []
    for delay in (0, 299, 1):
        advance(delay)
        await world.redeem()
        recorded.append((await world.ctx.grants.get("grant")).last_redeemed_at.timestamp() - start)

    assert recorded == [0, 0, 300]


IMAGE = ("image",)
ENDED = {"enabled": False}


def to_workload(id, services=IMAGE, *, age=0, grantee=(), **changes):
    """Its only role is named after it."""
    fields = {"grantee": WORKLOAD.model_copy(update=dict(grantee)), "created_at": utcnow() - timedelta(seconds=age)}
    return grant(id=id, roles=[id], services=services, **fields, **changes)


OLDER = {
    # The workload's grants in the order of their creation, the one whose roles are inherited, and the limit.
    "none": (list, None, ()),
    "a working one": (lambda: [to_workload("a")], "a", IMAGE),
    "an unlimited one before a limited one": (lambda: [to_workload("a", ()), to_workload("b")], "a", IMAGE),
    "an expired one": (lambda: [to_workload("a", expires_in=0)], "a", IMAGE),
    "a disabled one": (lambda: [to_workload("a", **ENDED)], "a", IMAGE),
    "an ended one beside a working one": (lambda: [to_workload("a", expires_in=0), to_workload("b", ())], "b", ()),
    "several ended ones": (lambda: [to_workload("a", age=1, **ENDED), to_workload("b", (), **ENDED)], "b", IMAGE),
    "another subject's": (lambda: [to_workload("a", grantee={"subject": "other"})], None, ()),
    "another issuer's, which has ended": (lambda: [to_workload("a", grantee={"issuer": "other"}, **ENDED)], None, ()),
    "another workload's, which has ended": (lambda: [to_workload("a", grantee={"name": "other"}, **ENDED)], None, ()),
    "one with the same claim": (lambda: [to_workload("a", grantee={"claims": {"ref": "main"}})], "a", IMAGE),
    "one with a further claim": (lambda: [to_workload("a", grantee={"claims": {"job": "x"}})], "a", IMAGE),
    "one for another branch": (lambda: [to_workload("a", grantee={"claims": {"ref": "test"}})], None, IMAGE),
}


@pytest.mark.parametrize(("existing", "source", "limit"), OLDER.values(), ids=OLDER)
async def test_workloads_new_grant_inherits_from(world, existing, source, limit):
    await world.change(*existing())
    grantee = WORKLOAD.model_copy(update={"claims": {"ref": "main"}})

    older = await older_grants(world.ctx, "project", grantee)

    assert getattr(source_of_roles(older, grantee), "id", None) == source
    assert await choose_services(world.ctx, None, older) == limit


async def test_grant_to_a_service_inherits_nothing(world):
    assert await older_grants(world.ctx, "project", grant().grantee) == []


async def test_requested_services_replace_the_inherited_ones(world):
    assert await choose_services(world.ctx, ["network", "compute"], [to_workload("a")]) == ("compute", "network")
    with pytest.raises(ApiError, match=r"^services: "):
        await choose_services(world.ctx, ["unknown"], [])


@pytest.mark.parametrize(
    ("limit", "catalog", "missing"),
    [
        (["compute"], ["compute", "network"], ["network"]),
        (["compute", "network"], ["compute", "network", "volumev3"], ["block-storage"]),
        (["compute", "network"], ["compute", "network"], []),
        (["image"], ["compute", "image", "network"], []),
    ],
)
async def test_limit_warns_of_the_services_that_its_own_ones_call(limit, catalog, missing):
    warnings = list(second_hop_warnings(limit, catalog))

    assert len(warnings) == len(missing)
    assert [name for name in ("network", "image", "block-storage") if f"{name} " in "".join(warnings)] == missing
