"""The filter accepts a token only if each claim is well formed, and the claims agree.

Nothing here uses the network. test_filter.py covers the connections and Keystone's own tokens.
"""

import json
import time

import jwt
import pytest
import webob
from keystoneauth1.exceptions import ClientException
from tests.delegation.integrations.forged import BASE, KEYS, ON_BEHALF_OF, WORKLOAD, claims_of, forge, roles
from tests.delegation.integrations.scripted_service import EXPIRED, LIVE_TOKEN

from moorage_auth.exceptions import TokenRejected, Unavailable
from moorage_auth.middleware.changes import Changes
from moorage_auth.middleware.claims import MAX_TOKEN_LIFETIME, check_claims, v3_token
from moorage_auth.middleware.issuers import Issuers
from moorage_auth.middleware.live_checks import LiveChecks
from moorage_auth.middleware.validator import Validator, ValidToken, cached_peek

pytestmark = pytest.mark.usefixtures("frozen")

ACCEPTED = "accepted"
USER = {"client_id": None, "act": {"sub_type": "user_id", "sub": "bob"}}
CHAIN = {"delegation_context": ON_BEHALF_OF}
NO_ACTOR = {"act": None, "client_id": None}


def validator_for(delegation, endpoint=BASE, **options):
    return Validator(Issuers(delegation, Changes(), outage_seconds=0), endpoint, **options)


def verdict(check, *args, **kwargs):
    """Return ACCEPTED, "unavailable", or the claim that the rejection names."""
    try:
        check(*args, **kwargs)
    except TokenRejected as error:
        return str(error).partition(":")[0]
    except Unavailable:
        return "unavailable"
    return ACCEPTED


NAMES = [f"{owner}_{part}" for owner in ("user", "user_domain", "project", "project_domain") for part in ("id", "name")]
TEXT_CLAIMS = [
    *(({}, path) for path in ("sub", "jti", "act.sub", "act.client_id")),
    *(({}, f"openstack_context.{name}") for name in NAMES),
    *(({}, f"delegation_context.{name}") for name in ("grant_id", "delegated_project_id")),
    *((CHAIN, f"delegation_context.{name}") for name in ("actor_client_id", "root_jti")),
]


@pytest.mark.parametrize(("kind", "path"), TEXT_CLAIMS, ids=[path for _, path in TEXT_CLAIMS])
def test_claim_that_reaches_a_header_must_be_one_line_of_text(kind, path):
    for value in (None, "", 7, "a\nX-Roles: admin"):
        assert verdict(check_claims, claims_of(kind | {path: value}), "a") == path.rpartition(".")[2]


def method(name, **members):
    return NO_ACTOR | {"delegation_context": {"auth_method": name, **members}}


CLAIMS = {
    "a grant to a service": ({}, ACCEPTED),
    "a grant to a user": (USER, ACCEPTED),
    "a grant to a workload": (WORKLOAD | {"act.sub": "project/csi/nested"}, ACCEPTED),
    "an exchange": (CHAIN, ACCEPTED),
    "a user's own token": (method("plain"), ACCEPTED),
    **{name: (method(name, delegated_project_id="project"), ACCEPTED) for name in ("app_cred", "trust", "ec2")},
    # The shape
    "another kind of token": ({"token_use": "id"}, "token_use"),
    "no methods": (CHAIN | {"amr": []}, "amr"),
    "methods as text": (CHAIN | {"amr": "password"}, "amr"),
    "a method that is no text": (CHAIN | {"amr": [7]}, "amr"),
    "a scope that is no object": ({"openstack_context": "project"}, "openstack_context"),
    "a system scope": ({"openstack_context.scope_type": "system"}, "scope_type"),
    "no roles": (roles(), "scope_roles"),
    "a role that is no object": ({"openstack_context.scope_roles": ["member"]}, "scope_roles"),
    "a role without an ID": ({"openstack_context.scope_roles": [{"name": "member"}]}, "id"),
    "a role with a comma": (roles("member,admin"), "scope_roles"),
    "a role with an outer space": (roles(" admin"), "scope_roles"),
    "a role name that is no text": ({"openstack_context.roles": [["member"]]}, "roles"),
    "a client with a line break": (dict.fromkeys(("client_id", "act.client_id"), "a\nb"), "client_id"),
    "a nested actor": ({"act.act": {}}, "act"),
    "an unknown kind of actor": (USER | {"act.sub_type": "robot"}, "act"),
    "a user with a client ID": (USER | {"act.client_id": "heat", "client_id": "heat"}, "act"),
    "an unknown method": (method("new"), "auth_method"),
    "an exchange without its start": (CHAIN | {"delegation_context.auth_time": "1"}, "auth_time"),
    # The agreement between claims
    "two lists of roles": ({"openstack_context.roles": ["admin"]}, "roles"),
    "two users": ({"sub": "other"}, "user_id"),
    "another domain's user": ({"openstack_context.user_domain_id": "b"}, "user_domain_id"),
    "another project than the delegated one": ({"openstack_context.project_id": "other"}, "project_id"),
    "two clients": ({"client_id": "other"}, "client_id"),
    "another client's exchange": (CHAIN | {"delegation_context.actor_client_id": "other"}, "actor_client_id"),
    "an exchange under a grant": (CHAIN | {"delegation_context.grant_id": "g"}, "grant_id"),
    "an exchange by a workload": (WORKLOAD | CHAIN, "act"),
    "another project's workload": (WORKLOAD | {"act.sub": "other/csi"}, "act"),
    "a grant without an actor": (NO_ACTOR, "act"),
    "a grant that claims a second factor": ({"amr": ["service_grant", "totp"]}, "amr"),
    "an own token with an actor": ({"delegation_context": {"auth_method": "plain"}}, "auth_method"),
    "an own token that is delegated": (method("plain", delegated_project_id="project"), "auth_method"),
    "a credential without its project": (method("app_cred"), "delegated_project_id"),
}


@pytest.mark.parametrize(("changes", "expected"), CLAIMS.values(), ids=CLAIMS)
def test_claims(changes, expected):
    assert verdict(check_claims, claims_of(changes), "a") == expected


ACTORS = [
    ({}, {"client_id": "heat", "spiffe_id": "spiffe://cloud/heat"}),
    (USER, {"user_id": "bob"}),
    (WORKLOAD, {"client_id": None, "spiffe_id": None, "user_id": None, "workload": "project/csi"}),
]


@pytest.mark.parametrize(("changes", "actor"), ACTORS)
def test_services_see_an_identity_v3_token(changes, actor):
    assert v3_token(claims_of({"iat": 0, "exp": 900, **changes})) == {
        "methods": ["service_grant"],
        "user": {"id": "user", "name": "Zoë", "domain": {"id": "a", "name": "Users"}},
        "project": {"id": "project", "name": "demo", "domain": {"id": "default", "name": "Default"}},
        "is_domain": False,
        "is_admin_project": False,
        "roles": [{"id": "member", "name": "member"}],
        "audit_ids": ["token-id"],
        "issued_at": "1970-01-01T00:00:00.000000Z",
        "expires_at": "1970-01-01T00:15:00.000000Z",
        "OS-DELEGATION": {
            "auth_method": "service_grant",
            "grant_id": "g",
            "delegated_project_id": "project",
            "actor": actor,
        },
    }


def from_now(**seconds):
    return lambda: forge({name: int(time.time()) + delay for name, delay in seconds.items()})


def with_header(**members):
    """The signature no longer fits, but the header is refused first."""
    header = jwt.utils.base64url_encode(json.dumps({"alg": "ES256", "typ": "at+jwt", "kid": "a"} | members).encode())
    return lambda: f"{header.decode()}.{forge().partition('.')[2]}"


TOKENS = {
    "a valid one": (forge, {}, ACCEPTED),
    "the type that keystone-rs uses": (lambda: forge(typ="JWT"), {}, ACCEPTED),
    "another type": (lambda: forge(typ="id+jwt"), {}, "typ"),
    "another algorithm": (with_header(alg="HS256"), {}, "alg"),
    "a key ID that is no text": (with_header(kid=["a"]), {}, "kid"),
    "a critical extension": (with_header(crit=["b64"]), {}, "crit"),
    "another key": (lambda: forge(key=KEYS["b"], kid="a"), {}, "InvalidSignatureError"),
    "a path in the domain": (lambda: forge({"iss": f"{BASE}/v4/oauth2/b/../a"}), {}, "iss"),
    "a listed domain": (forge, {"domain_ids": ["a"]}, ACCEPTED),
    "a domain that is not listed": (forge, {"domain_ids": ["b"]}, "iss"),
    "a project in another domain": (forge, {"require_project_domain_match": True}, "project_domain_id"),
    "a project in the same domain": (
        lambda: forge({"openstack_context.project_domain_id": "a"}),
        {"require_project_domain_match": True},
        ACCEPTED,
    ),
    "a revoked one": (lambda: forge({"jti": "revoked"}), {}, "jti"),
    "claims that disagree": (lambda: forge({"sub": "other"}), {}, "user_id"),
    "its last second": (from_now(exp=1), {}, ACCEPTED),
    "its expiry": (from_now(exp=0), {}, "exp"),
    "the longest lifetime": (from_now(exp=MAX_TOKEN_LIFETIME), {}, ACCEPTED),
    "a longer lifetime": (from_now(exp=MAX_TOKEN_LIFETIME + 1), {}, "exp"),
    "an issuer whose clock is ahead": (from_now(nbf=60), {}, ACCEPTED),
    "an issuer whose clock is far ahead": (from_now(nbf=62), {}, "ImmatureSignatureError"),
    **{f"no {name}": (lambda name=name: forge({name: None}), {}, name) for name in ("exp", "iat", "nbf")},
    "this service's audience": (
        lambda: forge({"aud": ["openstack-apis:a:image"]}),
        {"service_types": ["image"]},
        ACCEPTED,
    ),
    "another service's audience": (lambda: forge({"aud": ["openstack-apis:a:image"]}), {}, "InvalidAudienceError"),
}


@pytest.mark.parametrize(("token", "options", "expected"), TOKENS.values(), ids=TOKENS)
def test_offline_validation(delegation, token, options, expected):
    assert verdict(validator_for(delegation, **options).validate, token()) == expected


def test_malformed_domain_reaches_no_url(delegation):
    token = forge({"iss": f"{BASE}/v4/oauth2/b/../a"})

    assert (verdict(validator_for(delegation).validate, token), delegation.requests) == ("iss", [])


def test_long_expired_token_is_left_to_the_live_check_if_a_service_forwards_it(delegation):
    token = from_now(iat=-7200, nbf=-7200, exp=-6300)()

    assert verdict(validator_for(delegation).validate, token, allow_expired=True) == ACCEPTED


def test_refused_audience_is_logged_with_the_tokens_id_and_actor(delegation):
    with pytest.raises(TokenRejected, match=r"token-id.*spiffe://cloud/heat.*openstack-apis:a:image"):
        validator_for(delegation).validate(forge({"aud": ["openstack-apis:a:image"]}))


@pytest.mark.parametrize("endpoint", [BASE, f"{BASE}/"])
def test_other_issuers_tokens_are_left_to_keystone(delegation, endpoint):
    validator = validator_for(delegation, endpoint)
    others = ["fernet", "a.b.c", forge({"iss": f"{BASE}.other.test/v4/oauth2/a"}), forge({"iss": 7})]

    assert validator.recognizes(forge())
    assert [(validator.recognizes(token), validator.validate(token)) for token in others] == [(False, None)] * 4


def test_only_small_jwts_are_cached(delegation):
    validator = validator_for(delegation)
    cached_peek.cache_clear()

    for token in ("fernet", "opaque", "." * 4096, "." * 4097):
        validator.recognizes(token)

    assert cached_peek.cache_info().currsize == 1


@pytest.mark.parametrize(
    ("response", "expected"),
    [
        ((200, LIVE_TOKEN), ACCEPTED),
        ((404, {"error": {"error": "not_found"}}), "exp"),
        ((403, {"error": {"error": "forbidden"}}), "unavailable"),
        ((500, LIVE_TOKEN), "unavailable"),
        ((200, {}), "unavailable"),
    ],
)
@pytest.mark.parametrize(
    ("audience", "prefix"),
    [
        ("openstack-apis:a", ""),
        ("openstack-apis:a:image", "/services/image"),
        (["openstack-apis:a:image"], "/services/image"),
    ],
)
def test_only_the_delegation_service_extends_an_expired_token(delegation, audience, prefix, response, expected):
    delegation.routes[prefix + EXPIRED] = response
    token = ValidToken("token", claims_of({"aud": audience}), issued_at=0)
    checks = LiveChecks(delegation, Changes(), outage_seconds=0, with_catalog=True)

    assert verdict(checks.describe_expired, token, "own") == expected
    assert delegation.requests == [(prefix + EXPIRED, {"X-Auth-Token": "own", "X-Subject-Token": "token"})]


ACTOR_HEADERS = ("X-Actor-Id", "X-Actor-Client-Id", "X-Grant-Id")


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, ("spiffe://cloud/heat", "heat", "g")),
        (USER, ("bob", None, "g")),
        (WORKLOAD, ("project/csi", None, "g")),
        (CHAIN, ("spiffe://cloud/heat", "heat", None)),
    ],
)
def test_api_sees_the_actor_and_no_identity_that_the_caller_claims(api, changes, expected):
    spoofed = dict.fromkeys([*ACTOR_HEADERS, "X-Delegation-Id"], "spoofed")

    seen = api()(forge(changes), spoofed).json

    assert tuple(map(seen.get, ACTOR_HEADERS)) == expected
    assert [name in seen for name in ACTOR_HEADERS] == [value is not None for value in expected]
    assert "spoofed" not in seen.values()


def test_refused_token_has_no_actor_whatever_an_earlier_filter_left(api):
    earlier = {"keystone.token_info": {"token": v3_token(claims_of())}}

    seen = api(delay_auth_decision=True)("unknown", environ=earlier).json

    assert seen.keys().isdisjoint(ACTOR_HEADERS)


def test_expired_service_token_is_not_extended(api, delegation):
    response = api()("fernet", {"X-Service-Token": from_now(iat=-900, exp=0)()})

    assert (response.status_code, delegation.requests) == (401, [])


def test_token_info_has_no_catalog_if_that_is_turned_off(api):
    def application(environ, start_response):
        return webob.Response(json=environ["keystone.token_info"])(environ, start_response)

    call = api(application=application, include_service_catalog=False)

    assert "catalog" not in call(forge()).json["token"]


def test_bearer_header_counts_only_for_a_delegated_token_that_comes_alone(api):
    call = api(delay_auth_decision=True)

    def user(**headers):
        return call(headers={name.replace("_", "-"): value for name, value in headers.items()}).json.get("X-User-Id")

    assert user(Authorization=f"BEARER  {forge()}") == "user"
    assert user(Authorization=f"Bearer {forge()}", X_Auth_Token="fernet") == "nova"
    assert user(Authorization=f"Basic {forge()}") is user(Authorization="Bearer fernet") is None


@pytest.mark.parametrize("is_included", [True, False])
def test_catalog_is_included_unless_turned_off(api, delegation, is_included):
    seen = api(include_service_catalog=is_included)(forge()).json

    assert ("image" in seen.get("X-Service-Catalog", "")) is is_included
    assert delegation.checks == is_included


def test_request_cannot_edit_the_catalog_of_later_ones(api):
    def application(environ, start_response):
        catalog = environ["keystone.token_info"]["token"]["catalog"]
        response = webob.Response(json=catalog)
        catalog[0]["type"] = "edited"
        return response(environ, start_response)

    call = api(application=application)

    assert [call(forge()).json for _ in range(2)] == [LIVE_TOKEN["token"]["catalog"]] * 2


@pytest.mark.parametrize(
    ("headers", "response", "expected", "logs_in_again"),
    [
        ({}, (200, LIVE_TOKEN), 401, False),
        ({"X-Service-Token": "fernet"}, (200, LIVE_TOKEN), 200, False),
        ({"X-Service-Token": "fernet"}, (404, {"error": {"error": "not_found"}}), 401, False),
        ({"X-Service-Token": "fernet"}, (401, {}), 503, True),
        ({"X-Service-Token": "fernet"}, (500, {}), 503, False),
    ],
)
def test_expired_token_needs_a_service_token_and_the_live_checks(
    api, delegation, headers, response, expected, logs_in_again
):
    delegation.routes[EXPIRED] = response

    assert api()(from_now(iat=-900, exp=0)(), headers).status_code == expected
    assert bool(api.account.invalidations) is logs_in_again


def test_failed_login_of_the_api_is_an_outage(api):
    def refused(_session):
        raise ClientException

    api.account.get_token = refused

    assert api()(from_now(exp=0)(), {"X-Service-Token": "fernet"}).status_code == 503
