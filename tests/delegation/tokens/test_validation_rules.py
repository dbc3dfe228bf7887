"""A token is valid only while everything that it was issued under still holds."""

import json
import time
from dataclasses import replace
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest
from joserfc import jws
from joserfc.jwk import ECKey
from tests.delegation.harness import HEAT
from tests.delegation.static_keystone import DOMAIN
from tests.delegation.tokens.world import ALICE, WORKLOAD, access, client, disabled, grant, outcome

from moorage.delegation.config import MAX_TOKEN_LIFETIME
from moorage.delegation.errors import ApiError, Unavailable, WrongClock
from moorage.delegation.grants.models import ClientGrantee, Target, UserGrantee
from moorage.delegation.identity.caller import AuthType
from moorage.delegation.identity.models import ApplicationCredential, RevocationEvent, TokenCredential
from moorage.delegation.models import utcnow
from moorage.delegation.store.base import Transaction, delete_expired
from moorage.delegation.tokens import chain_revocations
from moorage.delegation.tokens.chains import Chain, chain_access
from moorage.delegation.tokens.claims import Actor, ExchangeContext, GrantContext
from moorage.delegation.tokens.signing import (
    MAX_TOKEN_BYTES,
    Authorization,
    InvalidToken,
    IssuedToken,
    is_delegated_token,
    issue,
    verify,
)
from moorage.delegation.tokens.validation import authenticate_user

pytestmark = pytest.mark.asyncio(loop_scope="module")

ALL = ["member", "reader"]
INVALID = None
SERVICE = Actor(client_id="heat", sub_type="spiffe", sub=HEAT)
UNDER_GRANT = GrantContext(grant_id="grant", delegated_project_id="project")


def token(world, actor=SERVICE, delegation=UNDER_GRANT, audience=(), deadlines=()):
    authorization = Authorization(world.keystone.alice, actor, delegation, (), audience, deadlines)
    return issue(world.ctx, authorization, "service_grant.redeem", ALICE, "target")


def login(**changes):
    """The Keystone token that started a chain of exchanges."""
    fields = {"auth_time": int(time.time()), "root_jti": "root", "root_chain_id": "login"}
    return ExchangeContext(actor_client_id="heat", **fields | changes)


def moved(item, **changes):
    return item.model_copy(update=changes)


EVERY_TOKEN = {
    "nothing": ([], ALL),
    "a role is lost": ([access("reader")], ["reader"]),
    "every role is lost": ([access("operator")], INVALID),
    "a role is gained": ([access("admin", "member", "reader")], ALL),
    "a role is renamed": ([replace(access(), roles={"member": "admin", "reader": "reader"})], ALL),
    "the user is disabled": ([access(*ALL, user=disabled(access().user))], INVALID),
    "the project is deleted": ([access(*ALL, project=None)], INVALID),
    "the ceiling is lowered": ([client(max_role_ids=("reader",))], ["reader"]),
    "the ceiling excludes every role": ([client(max_role_ids=("operator",))], INVALID),
    "the client is disabled": ([client(enabled=False)], INVALID),
    "the client no longer serves the domain": ([client(domain_id="other")], INVALID),
}
GRANT_TOKEN = {
    **EVERY_TOKEN,
    "redemption is turned off": ([client(service_grants=False)], INVALID),
    "exchange is turned off": ([client(on_behalf_of=False)], ALL),
    "the grant is disabled": ([grant(enabled=False)], INVALID),
    "the grant is another user's": ([grant(grantor_user_id="mallory")], INVALID),
    "the grant is for another project": ([grant(target=Target(project_id="other"))], INVALID),
    "the grant is another client's": (
        [grant(grantee=ClientGrantee(client_id="x", client_domain_id="default"))],
        INVALID,
    ),
}
CHAIN_TOKEN = {
    **EVERY_TOKEN,
    "redemption is turned off": ([client(service_grants=False)], ALL),
    "exchange is turned off": ([client(on_behalf_of=False)], INVALID),
    "operations have no lifetime": ([client(max_operation_lifetime=None)], INVALID),
    "the user is in another domain": ([access(*ALL, user=moved(access().user, domain_id="other"))], INVALID),
    "the project is in another domain": ([access(*ALL, project=moved(access().project, domain_id="other"))], INVALID),
    "delegation is confined to the user's domain": ([{"allow_foreign_domain_target": False}], ALL),
}


@pytest.mark.parametrize(("changes", "expected"), GRANT_TOKEN.values(), ids=GRANT_TOKEN)
async def test_token_of_a_grant_after(world, changes, expected):
    issued = await token(world)

    await world.change(*changes)

    assert await world.roles_of(issued) == expected


@pytest.mark.parametrize(("changes", "expected"), CHAIN_TOKEN.values(), ids=CHAIN_TOKEN)
async def test_exchanged_token_after(world, changes, expected):
    issued = await token(world, delegation=login())

    await world.change(*changes)

    assert await world.roles_of(issued) == expected


async def test_token_needs_its_grant_and_its_client(world):
    assert await world.roles_of(await token(world, delegation=moved(UNDER_GRANT, grant_id="deleted"))) is INVALID
    assert await world.roles_of(await token(world, moved(SERVICE, client_id="deleted"))) is INVALID


GRANTEES = {
    "nothing": (True, {}, ALL),
    "grants to users are turned off": (False, {}, INVALID),
    "the grantee is deleted": (True, {"bob": None}, INVALID),
    "the grantee is disabled": (True, {"bob": disabled(access().user)}, INVALID),
    "the grantee's domain is deleted": (True, {"bobs_domain": None}, INVALID),
    "the grantee's domain is disabled": (True, {"bobs_domain": disabled(DOMAIN)}, INVALID),
}


@pytest.mark.parametrize(("is_allowed", "facts", "expected"), GRANTEES.values(), ids=GRANTEES)
async def test_token_of_a_user_after(world, is_allowed, facts, expected):
    await world.change(grant(grantee=UserGrantee(user_id="bob")), {"human_grantees": is_allowed})
    issued = await token(world, Actor(sub_type="user_id", sub="bob"))

    vars(world.keystone).update(facts)

    assert await world.roles_of(issued) == expected


@pytest.mark.parametrize(
    ("grantee", "expected"),
    [(WORKLOAD, ALL), (moved(WORKLOAD, name="other"), INVALID), (UserGrantee(user_id="bob"), INVALID)],
)
async def test_token_of_a_workload_needs_a_grant_to_that_workload(world, grantee, expected):
    await world.save(grant(grantee=grantee))

    assert await world.roles_of(await token(world, Actor(sub_type="workload", sub="project/deploy"))) == expected


@pytest.mark.parametrize(
    ("audience", "receiver", "expected"),
    [
        ((), ["image"], ALL),
        (["image"], ["image"], ALL),
        (["image"], None, ALL),
        (["image"], ["compute"], INVALID),
        (["image"], [], INVALID),
    ],
)
async def test_narrowed_token_is_valid_only_at_its_services(world, audience, receiver, expected):
    assert await world.roles_of(await token(world, audience=audience), receiver) == expected


LABELS = ["actor:service", "actor:service:heat"]


@pytest.mark.parametrize(("at_issue", "at_validation"), [(False, False), (False, True), (True, False), (True, True)])
async def test_labels_come_from_the_actor_and_never_from_a_role(world, at_issue, at_validation):
    impostor = replace(access(), roles={"member": "member", "reader": "Actor:user"})
    await world.change(impostor, {"actor_labels": at_issue})
    issued = await token(world)
    assert issued.claims.openstack_context.roles == (["member", *LABELS] if at_issue else ["Actor:user", "member"])

    world.configure(actor_labels=at_validation)

    is_labeled = at_issue or at_validation
    assert await world.roles_of(issued) == (["member", *LABELS] if is_labeled else ["Actor:user", "member"])


async def test_no_token_is_issued_without_a_role_or_beyond_a_headers_size(world):
    await world.change(access("actor:user"), {"actor_labels": True})
    assert await outcome(token(world)) == (400, "invalid_scope")

    await world.change(access("x" * (MAX_TOKEN_BYTES // 4)))
    assert await outcome(token(world)) == (400, "invalid_scope")


@pytest.mark.parametrize(("mode", "method"), [("durable", "record"), ("best_effort", "enqueue")])
async def test_every_token_is_audited(world, monkeypatch, mode, method):
    events = []

    async def record(event):
        events.append(("record", event.name))

    monkeypatch.setattr(world.ctx.audit, "record", record)
    monkeypatch.setattr(world.ctx.audit, "enqueue", lambda event: events.append(("enqueue", event.name)))
    world.configure(audit_mode=mode)

    await world.redeem()

    assert events == [(method, "service_grant.redeem")]


async def test_no_token_is_issued_while_a_revocation_could_not_be_written(world, monkeypatch):
    async def full():
        raise Unavailable("the disk", "full")

    monkeypatch.setattr(world.ctx.writability, "require_room", full)

    assert await outcome(world.redeem()) == (503, "temporarily_unavailable")


@pytest.mark.parametrize(
    ("age", "window", "expected"),
    [(-60, 0, ALL), (-61, 0, INVALID), (899, 0, ALL), (900, 0, INVALID), (909, 10, ALL), (910, 10, INVALID)],
)
async def test_token_is_valid_from_one_clock_skew_before_its_issue_until_its_expiry(
    world, advance, age, window, expected
):
    assert (world.ctx.config.clock_skew, world.ctx.config.delegation.service_token_lifetime) == (60, 900)
    issued = await token(world)

    advance(age)

    assert await world.roles_of(issued, **{"expiry_window": window} if window else {}) == expected


async def test_validation_needs_a_correct_clock(world):
    issued = await token(world)
    world.keystone.check_clock = AsyncMock(side_effect=WrongClock(600))

    with pytest.raises(WrongClock):
        await verify(world.ctx, issued.text)


async def resigned(world, issued, key=None, **changes):
    keyring = await world.ctx.keys.get("default")
    claims = issued.claims.model_dump(exclude_none=True) | changes
    header = {"alg": "ES256", "kid": keyring.primary.kid}
    text = jws.serialize_compact(header, json.dumps(claims), key or world.ctx.keys.signing_key(keyring))
    return IssuedToken(text, issued.claims)


async def test_token_must_be_signed_by_its_users_domain(world):
    issued = await token(world, delegation=login())
    assert jws.extract_compact(issued.text.encode()).protected["typ"] == "at+jwt"
    assert await world.roles_of(await resigned(world, issued)) == ALL

    assert await world.roles_of(await resigned(world, issued, ECKey.generate_key("P-256"))) is INVALID
    assert await world.roles_of(await resigned(world, issued, iss=world.ctx.config.issuer("other"))) is INVALID
    assert await world.roles_of(await resigned(world, issued, aud="openstack-apis:other")) is INVALID

    in_other_domain = access(*ALL, user=moved(access().user, domain_id="other"), user_domain=moved(DOMAIN, id="other"))
    await world.change(in_other_domain, client(cross_domain=True))
    scope = issued.claims.openstack_context.model_dump() | {"user_domain_id": "other"}
    assert await world.roles_of(await resigned(world, issued, openstack_context=scope)) is INVALID


@pytest.mark.parametrize(
    ("issuer", "expected"), [("{}default", True), ("default", False), ("{}a/../b", False), (7, False)]
)
async def test_only_this_issuers_tokens_are_recognized(world, issuer, expected):
    claimed = issuer.format(world.ctx.config.issuer("")) if isinstance(issuer, str) else issuer

    other = await resigned(world, await token(world), iss=claimed)

    assert is_delegated_token(world.ctx, other.text) is expected
    assert await world.roles_of(other) == (ALL if expected else INVALID)


async def test_token_may_fill_a_header(world, monkeypatch):
    token = (await world.redeem()).text
    monkeypatch.setattr("moorage.delegation.tokens.signing.MAX_TOKEN_BYTES", len(token))

    assert len((await world.redeem()).text) == len(token)


async def test_token_leaves_out_the_claims_that_do_not_apply(world):
    issued = await token(world, delegation=login())

    assert b"null" not in jws.extract_compact(issued.text.encode()).payload


async def test_expired_token_cannot_be_exchanged(world, advance):
    token = await world.redeem()
    advance(token.claims.exp - time.time())

    with pytest.raises(InvalidToken):
        await verify(world.ctx, token.text)


async def test_revoked_token_is_invalid(world):
    revoked, other = await token(world), await token(world)

    await world.save(moved(await world.ctx.keys.get("default"), revoked_jtis={revoked.claims.jti: 2**40}))

    assert (await world.roles_of(revoked), await world.roles_of(other)) == (INVALID, ALL)


# On-behalf-of chains

DAY = 86400
LIFETIMES = {
    "within the operation's lifetime": (100, None, 99, ALL),
    "at the end of the operation's lifetime": (100, None, 100, INVALID),
    "expired, while Keystone still has its events": (DAY, None, MAX_TOKEN_LIFETIME - 1, ALL),
    "expired, once Keystone may have purged its events": (DAY, None, MAX_TOKEN_LIFETIME, INVALID),
    "expired, before its credential": (DAY, 1000, 999, ALL),
    "expired, with its credential": (DAY, 1000, 1000, INVALID),
}


@pytest.mark.parametrize(("lifetime", "credential_lifetime", "age", "expected"), LIFETIMES.values(), ids=LIFETIMES)
async def test_chain_ends(world, advance, lifetime, credential_lifetime, age, expected):
    expiry = utcnow() + timedelta(seconds=credential_lifetime) if credential_lifetime else None
    world.keystone.credential = ApplicationCredential(id="credential", project_id="project", expires_at=expiry)
    await world.save(client(max_operation_lifetime=lifetime))
    issued = await token(world, delegation=login(app_cred_id="credential"))

    advance(age)

    assert await world.roles_of(issued, expiry_window=DAY) == expected


@pytest.mark.parametrize(
    "credential", [None, ApplicationCredential(id="credential", project_id="other", expires_at=None)]
)
async def test_chain_ends_with_its_application_credential(world, credential):
    world.keystone.credential = credential

    assert await world.roles_of(await token(world, delegation=login(app_cred_id="credential"))) is INVALID


def foreign_project():
    return access(*ALL, project=moved(access().project, domain_id="other"), project_domain=moved(DOMAIN, id="other"))


@pytest.mark.parametrize(("is_allowed", "expected"), [(True, ALL), (False, INVALID)])
async def test_chain_in_another_domains_project(world, is_allowed, expected):
    await world.change(foreign_project(), {"allow_foreign_domain_target": is_allowed})

    assert await world.roles_of(await token(world, delegation=login())) == expected


MATCHING = [
    *({"audit_id": "root"}, {"audit_chain_id": "root"}, {"audit_chain_id": "login"}),
    *({"user_id": "alice"}, {"project_id": "project"}, {"domain_id": "default"}, {"domain_id": "other"}),
    {"user_id": "alice", "project_id": "project", "role_id": "member"},
]
UNRELATED = [
    *({name: "unrelated"} for name in ("audit_id", "audit_chain_id", "user_id", "project_id", "domain_id", "role_id")),
    *({name: "any"} for name in ("OS-TRUST:trust_id", "OS-OAUTH1:consumer_id", "OS-OAUTH1:access_token_id")),
    *({"domain_scope_id": "default"}, {"user_id": "alice", "project_id": "unrelated"}),
]


@pytest.mark.parametrize("attributes", [*MATCHING, *UNRELATED], ids=str)
async def test_chain_ends_if_keystone_revokes_its_first_token(world, attributes):
    await world.change(foreign_project())
    issued = await token(world, delegation=login())

    world.keystone.events = [RevocationEvent(issued_before=utcnow(), **attributes)]

    assert await world.roles_of(issued) == (INVALID if attributes in MATCHING else ALL)


async def test_revocation_spares_a_later_login(world):
    world.keystone.events = [RevocationEvent(issued_before=utcnow() - timedelta(seconds=1), user_id="alice")]

    assert await world.roles_of(await token(world, delegation=login())) == ALL


async def test_revocation_is_remembered_until_no_token_of_the_chain_can_be_valid(world, advance):
    issued = await token(world, delegation=login())
    world.keystone.events = [RevocationEvent(issued_before=utcnow(), user_id="alice")]
    assert await world.roles_of(issued) is INVALID

    world.keystone.events = []
    advance(MAX_TOKEN_LIFETIME - 1)
    await delete_expired(world.ctx.store, time.time())

    assert await world.roles_of(issued, expiry_window=DAY) is INVALID


async def test_user_can_end_a_chain(world):
    issued = await token(world, delegation=login())
    revocation = chain_revocations.ChainRevocation(
        user_id="alice", root_jti="root", client_id=None, issued_before=int(time.time()), keep_until=2**36
    )

    transaction = Transaction()
    await chain_revocations.save(world.ctx.store, transaction, revocation)
    await world.ctx.store.commit(transaction)

    assert await world.roles_of(issued) is INVALID


async def test_first_exchange_relies_on_keystones_own_validation_and_keeps_only_stored_roles(world):
    world.keystone.events = [RevocationEvent(issued_before=utcnow(), user_id="alice")]

    found, _ = await chain_access(world.ctx, Chain(login(), ALICE.subject, {"member": "member", "mapped": "x"}, ()))
    assert found.roles == {"member": "member"}

    with pytest.raises(InvalidToken):
        await chain_access(world.ctx, Chain(login(), ALICE.subject, {"mapped": "x"}, ()))


# Callers of the service's own API


async def caller_of(world, text):
    try:
        caller = await authenticate_user(world.ctx, text)
    except ApiError as error:
        return error.status, error.code
    return caller.auth_type, caller.client_id, caller.spiffe_id


REFUSED = (401, "unauthorized")
AS_HEAT = (AuthType.SERVICE_GRANT, "heat", HEAT)


@pytest.mark.parametrize(
    ("audience", "expected"), [((), AS_HEAT), (["identity"], AS_HEAT), (["delegation"], AS_HEAT), (["image"], REFUSED)]
)
async def test_delegated_caller_needs_this_service_in_its_audience(world, audience, expected):
    assert await caller_of(world, (await token(world, audience=audience)).text) == expected


async def test_grantee_who_is_a_user_is_no_client(world):
    await world.change(grant(grantee=UserGrantee(user_id="bob")), {"human_grantees": True})
    issued = await token(world, Actor(sub_type="user_id", sub="bob"))

    assert await caller_of(world, issued.text) == (AuthType.SERVICE_GRANT, "", "")


WITH_RULES = TokenCredential(id="credential", restricted=False, access_rules=[])
KEYSTONE_TOKENS = {
    "a password": ({}, (AuthType.PLAIN, "", "")),
    "an invalid token": (None, REFUSED),
    "access rules": ({"application_credential": WITH_RULES}, (403, "delegated_chain")),
    "a binding to a certificate": ({"oauth2_credential": {"x5t#S256": "thumbprint"}}, (403, "delegated_chain")),
}


@pytest.mark.parametrize(("members", "expected"), KEYSTONE_TOKENS.values(), ids=KEYSTONE_TOKENS)
async def test_caller_whose_restrictions_cannot_be_enforced_is_refused(world, members, expected):
    plain = await world.keystone.validate("alice")

    async def validate(_token):
        return None if members is None else moved(plain, **members)

    world.keystone.validate = validate

    assert await caller_of(world, "fernet") == expected
