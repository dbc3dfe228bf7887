"""The filter against tokens signed with the issuer's real key, but with claims it would never issue."""

import functools
import threading
import time
from datetime import UTC, datetime, timedelta

import pytest
from joserfc.jwk import OctKey
from joserfc.util import json_b64encode
from keystonemiddleware.exceptions import ConfigurationError
from oslo_config import cfg
from tests.delegation.integrations.forged import BASE, KEYS, ON_BEHALF_OF, WORKLOAD, forge, roles
from tests.delegation.integrations.scripted_service import EXPIRED, REFUSED
from tests.delegation.integrations.wsgi import protect
from tests.delegation.proxy_responses import each_proxy_response
from tests.real.certificates import Authority
from tests.real.process import poll

from moorage_auth.middleware import filter_factory

pytestmark = pytest.mark.usefixtures("frozen")
JWKS, REVOCATIONS = "/v4/oauth2/a/jwks", "/v4/oauth2/a/jwks/revocation"
CATALOG = "/v3/auth/tokens"
SERVICES = [
    {
        "id": "s",
        "type": "image",
        "endpoints": [{"id": "e", "interface": "public", "url": "https://glance.example.test"}],
    }
]


@pytest.fixture
def build(peer):
    for domain in "ab":
        peer.routes[f"/v4/oauth2/{domain}/jwks"] = 200, {"keys": [KEYS[domain].as_dict(private=False)]}
        peer.routes[f"/v4/oauth2/{domain}/jwks/revocation"] = 200, {"revoked_jtis": []}
    peer.routes["/v4/oauth2/c/jwks/revocation"] = REFUSED
    peer.routes["/v3"] = (
        200,
        {"version": {"id": "v3.14", "status": "stable", "links": [{"rel": "self", "href": f"{peer.url}/v3"}]}},
    )
    user = {"id": "from-keystone", "name": "nova", "domain": {"id": "default", "name": "Default"}}
    expiry = (datetime.now(UTC) + timedelta(days=1)).isoformat()
    token = {"methods": ["password"], "user": user, "roles": [{"id": "s", "name": "service"}], "expires_at": expiry}
    token["roles"].append({"id": "member", "name": "member"})
    peer.routes["/v3/auth/tokens"] = 200, {"token": token | {"catalog": SERVICES}}, ("X-Subject-Token", "fernet")
    return functools.partial(
        protect,
        filter_factory,
        www_authenticate_uri=peer.url,
        auth_type="admin_token",
        endpoint=f"{peer.url}/v3",
        token="service",
        cafile=peer.ca,
        delegation_public_endpoint=BASE,
        delegation_endpoint=peer.url,
        delegation_cafile=peer.ca,
    )


def test_one_filter_serves_every_domain_and_both_headers_offline(build, peer):
    call = build()
    for domain in "ab":
        token = forge(domain=domain)
        expected = {
            "X-Identity-Status": "Confirmed",
            "X-Auth-Token": token,
            "X-User-Name": "Zoë",
            "X-User-Domain-Id": domain,
            "X-Project-Id": "project",
            "X-Roles": "member",
            "X-Actor-Id": "spiffe://cloud/heat",
            "X-Actor-Client-Id": "heat",
            "X-Grant-Id": "g",
        }
        for headers in ({"X-Auth-Token": token}, {"Authorization": f"bearer {token}"}):
            assert expected.items() <= call(headers=headers).json.items()
    assert len(peer.requests) == 5


def test_catalog_is_fetched_once_per_user_and_project(build, peer):
    call = build()
    other_user = {"sub": "bob", "openstack_context.user_id": "bob"}
    other_project = {"openstack_context.project_id": "q", "delegation_context.delegated_project_id": "q"}

    for changes, fetches in [({}, 1), ({"jti": "renewed"}, 1), (other_user, 2), (other_project, 3), ({}, 3)]:
        assert "glance.example.test" in call(forge(changes)).json["X-Service-Catalog"]
        assert len(peer.received(CATALOG)) == fetches


def test_accepted_token_still_expires(build, frozen):
    call = build()
    token = forge({"exp": int(time.time()) + 10})
    assert call(token).status_code == 200

    frozen.shift(10)
    assert call(token).status_code == 401


def test_catalog_can_be_turned_off(build, peer):
    assert "X-Service-Catalog" not in build(include_service_catalog=False)(forge()).json
    assert not peer.received(CATALOG)


def test_revoked_token_does_not_block_the_users_other_tokens(build, peer):
    call = build()
    peer.routes[CATALOG] = 404, {"error": {"error": "not_found"}}
    assert call(forge()).status_code == 401

    peer.routes[CATALOG] = 200, {"token": {"roles": [{"id": "member"}], "catalog": SERVICES}}
    assert call(forge({"jti": "other"})).status_code == 200


@pytest.mark.parametrize("delay", [False, True])
def test_outage_is_retryable_and_spares_keystone_tokens(build, peer, delay):
    call = build(delay_auth_decision=delay, delegation_endpoint=f"{peer.url}/down")
    peer.routes[f"/down{REVOCATIONS}"] = 503, {}

    assert call("fernet").json["X-User-Id"] == "from-keystone"
    assert not [path for path, _ in peer.requests if path.startswith("/down")]

    response = call(forge())
    assert response.status_code == 503
    assert response.headers["Retry-After"] == "2"
    assert "delegation service" in response.json["error"]["message"]


@pytest.fixture
def hang(peer):
    """Make paths hang, and return a function that repairs them and waits until the filter has noticed."""
    released = threading.Event()

    def hung():
        released.wait()

    def hang(*paths):
        healthy = peer.routes
        peer.routes = healthy | dict.fromkeys(paths, hung)

        def repair():
            peer.routes = healthy
            released.set()
            poll(lambda: probes() == 0, what="the probes have finished")

        return repair

    yield hang
    released.set()


def timeouts(caplog):
    return sum(record.levelname == "ERROR" and "read timeout=1" in record.getMessage() for record in caplog.records)


def probes():
    return sum(thread.name == "delegation-probe" for thread in threading.enumerate())


@pytest.mark.slow
def test_hung_service_is_waited_for_once(build, peer, frozen, hang, caplog):
    call = build(http_connect_timeout="1")
    repair = hang(JWKS, "/healthz")

    for domain in "abab":
        assert call(forge(domain=domain)).status_code == 503
        frozen.shift(60)

    assert timeouts(caplog) == 1
    assert not peer.received("/v4/oauth2/b/jwks")
    assert call("fernet").status_code == 200

    repair()
    assert [call(forge(domain=domain)).status_code for domain in "ab"] == [200, 200]


@pytest.mark.slow
def test_one_hung_request_does_not_block_the_others(build, frozen, hang, caplog):
    call = build(delegation_timeout=1, http_connect_timeout=60)
    repair = hang(JWKS)
    assert call(forge()).status_code == 503
    poll(lambda: probes() == 1, what="the service has responded to the ping")
    frozen.shift(60)

    assert [call(forge(domain=domain)).status_code for domain in "ab"] == [503, 200]
    assert timeouts(caplog) == 1
    repair()


def test_expired_token_needs_no_request(build, peer):
    assert build()(forge({"exp": int(time.time())})).status_code == 401
    assert peer.requests == []


@pytest.mark.parametrize(("options", "status"), [({}, 200), ({"http_request_max_retries": "0"}, 503)])
def test_dropped_connection_is_retried(build, peer, options, status):
    peer.routes[JWKS] = [peer.routes[JWKS], None].pop

    assert build(**options)(forge()).status_code == status


@pytest.mark.parametrize(("retry_after", "status"), [("1", 200), ("30", 503)])
def test_a_nodes_503_is_retried(build, peer, retry_after, status):
    peer.routes[JWKS] = [peer.routes[JWKS], (503, {}, ("Retry-After", retry_after))].pop

    assert build()(forge()).status_code == status


def test_lasting_outage_is_retried_only_at_its_start(build, peer, frozen):
    call = build(http_request_max_retries=1)
    peer.routes[REVOCATIONS] = None

    for attempts in (2, 3, 4):
        assert call(forge()).status_code == 503
        assert len(peer.received(REVOCATIONS)) == attempts
        frozen.shift(2)


def test_auth_tokens_ca_is_added_to_the_default_ones(build, peer, tmp_path, monkeypatch):
    other = tmp_path / "other.pem"
    other.write_bytes(Authority().pem)

    def status(delegation_cafile="", **options):
        return build(delegation_cafile=delegation_cafile, http_request_max_retries=0, **options)(forge()).status_code

    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(other))
    assert status() == 200
    assert status(delegation_cafile=str(other)) == 503
    assert status(cafile=None, insecure=True) == 503

    monkeypatch.setenv("REQUESTS_CA_BUNDLE", peer.ca)
    assert status(cafile=str(other)) == 200
    assert status(cafile=str(tmp_path / "missing.pem")) == 200


def test_accepts_on_behalf_of_and_human_grantees(build):
    call = build()
    assert call(forge({"delegation_context": ON_BEHALF_OF})).json["X-Actor-Client-Id"] == "heat"
    assert call(forge({"client_id": None, "act": {"sub_type": "user_id", "sub": "bob"}})).json["X-Actor-Id"] == "bob"


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        pytest.param({"openstack_context.project_id": "other"}, "project_id", marks=pytest.mark.case("T70")),
        pytest.param({"openstack_context.scope_type": "system"}, "scope_type", marks=pytest.mark.case("T70")),
        ({"delegation_context": ON_BEHALF_OF | {"delegated_project_id": "other"}}, "project_id"),
        pytest.param({"aud": "openstack-apis:b"}, "InvalidAudience", marks=pytest.mark.case("T71")),
        pytest.param({"iss": f"{BASE}/v4/oauth2/b", "aud": "openstack-apis:b"}, "kid", marks=pytest.mark.case("T71")),
        pytest.param({"openstack_context.user_domain_id": "b"}, "user_domain_id", marks=pytest.mark.case("T71")),
        pytest.param({"token_use": "id"}, "token_use", marks=pytest.mark.case("T72")),
        pytest.param({"aud": "heat"}, "InvalidAudience", marks=pytest.mark.case("T72")),
        pytest.param({"openstack_context": None}, "openstack_context", marks=pytest.mark.case("T72")),
        pytest.param({"delegation_context": {"auth_method": "new"}}, "auth_method", marks=pytest.mark.case("T73")),
        pytest.param(
            {"act": None, "delegation_context": {"auth_method": "plain", "delegated_project_id": "project"}},
            "auth_method",
            marks=pytest.mark.case("T73"),
        ),
        pytest.param(
            {"openstack_context.user_name": "a\r\nX-Roles: admin"}, "user_name", marks=pytest.mark.case("T75")
        ),
        pytest.param(roles("member,admin"), "scope_roles", marks=pytest.mark.case("T75")),
        pytest.param(roles("member\n"), "name", marks=pytest.mark.case("T75")),
        (roles(" admin"), "scope_roles"),
        ({"openstack_context.roles": ["admin"]}, "roles"),
        ({"delegation_context.delegated_project_id": None}, "delegated_project_id"),
        ({"delegation_context": {"auth_method": "app_cred"}}, "delegated_project_id"),
        ({"delegation_context": ON_BEHALF_OF | {"actor_client_id": "other"}}, "actor_client_id"),
        ({"act": None}, "act"),
        ({"act.act": {"sub": "other"}}, "act"),
        ({"client_id": "other"}, "client_id"),
        (WORKLOAD | {"act.sub_type": "robot"}, "act: unknown kind"),
        (WORKLOAD | {"act.sub": "other/csi"}, "act: the workload belongs to another project"),
        (WORKLOAD | {"act.client_id": "heat", "client_id": "heat"}, "act: unknown kind"),
        (WORKLOAD | {"client_id": "heat"}, "client_id"),
        (WORKLOAD | {"delegation_context": ON_BEHALF_OF}, "act: a workload needs a grant"),
        ({"amr": ["service_grant", "mfa"]}, "amr"),
        ({"sub": "other"}, "user_id"),
        ({"exp": 10**30}, "exp"),
        ({"iss": f"{BASE}/v4/oauth2/b/../a"}, "iss: malformed"),
        ({"iss": f"{BASE}/v4/oauth2/c"}, "iss: unknown"),
        ({"aud": None}, "MissingRequiredClaim"),
        *(({name: None}, name) for name in ("exp", "iat", "nbf", "sub", "jti")),
    ],
)
def test_rejects_claims(build, caplog, changes, reason):
    token = forge(changes)
    assert build()(token).status_code == 401
    assert f"delegated token: {reason}" in caplog.text
    assert token not in caplog.text


def test_rejects_other_signatures(build):
    unsigned = f"{json_b64encode({'alg': 'none', 'typ': 'at+jwt', 'kid': 'a'}).decode()}.{forge().split('.')[1]}."
    tokens = [unsigned, forge(key=KEYS["b"], kid="a"), forge(key=OctKey.generate_key(), alg="HS256", kid="a")]
    assert [build()(token).status_code for token in tokens] == [401] * 3


@pytest.mark.case("T66")
def test_a_narrowed_token_needs_the_matching_service_type(build):
    token = forge({"aud": ["openstack-apis:a:volumev3"]})
    assert build()(token).status_code == 401
    assert build(service_type="image")(token).status_code == 401
    assert build(service_type="volumev3")(token).status_code == 200
    assert build(delegation_service_types="block-storage,volumev3")(token).status_code == 200
    assert build(service_type="volume")(token).status_code == 200


def test_token_for_another_service_is_attributed_in_the_log(build, caplog):
    token = forge({"aud": ["openstack-apis:a:volumev3"], "jti": "known-id"})

    assert build(service_type="image")(token).status_code == 401

    assert all(word in caplog.text for word in ("known-id", "volumev3", "image"))
    assert token not in caplog.text


@pytest.mark.parametrize("option", [{"delegation_domain_ids": "b"}, {"delegation_require_project_domain_match": "yes"}])
def test_domain_restrictions(build, option):
    call = build(**option)
    assert call(forge()).status_code == 401
    assert call(forge({"openstack_context.project_domain_id": "b"}, "b")).status_code == 200


@pytest.mark.case("T74")
@pytest.mark.parametrize("kind", ["missing", "keystone", "foreign", "delegated"])
def test_identity_headers_from_the_caller_are_removed(build, peer, kind):
    token, user = {
        "missing": (None, None),
        "keystone": ("fernet", "from-keystone"),
        "foreign": (forge({"iss": f"{BASE}.other.test/v4/oauth2/a"}), "from-keystone"),
        "delegated": (forge(), "user"),
    }[kind]
    names = """X-User X-User-Id X-Roles X-Role X-Project-Id X-Tenant X-Domain-Id X-System-Scope OpenStack-System-Scope
        X-Is-Admin-Project X-Service-Roles X-Service-Catalog X-Identity-Status X-Delegation-Id X-Actor-Id X-Grant-Id"""
    seen = build(delay_auth_decision=True)(token, dict.fromkeys(names.split(), "spoofed")).json
    assert "spoofed" not in seen.values()
    assert seen.get("X-User-Id") == user


@pytest.mark.case("T76")
@pytest.mark.parametrize("failure", [(503, {}), (200, {}), (200, "not an object")])
@pytest.mark.parametrize(("path", "max_age"), [(JWKS, 4), (REVOCATIONS, 4), (CATALOG, 55)])
def test_never_uses_a_stale_document_if_caching_is_off(build, peer, frozen, path, max_age, failure):
    call, token = build(), forge()
    assert call(token).status_code == 200
    healthy, peer.routes[path] = peer.routes[path], failure
    frozen.shift(max_age)
    assert [call(token).status_code for _ in range(3)] == [503] * 3
    assert len(peer.received(path)) == 2
    peer.routes[path] = healthy
    frozen.shift(2)
    assert call(token).status_code == 200


@each_proxy_response
@pytest.mark.parametrize("path", [JWKS, REVOCATIONS, CATALOG])
def test_proxys_error_is_an_outage_and_no_revocation(build, peer, frozen, path, from_proxy):
    call, token = build(token_cache_time=300), forge()
    assert call(token).status_code == 200

    peer.routes[path] = from_proxy
    frozen.shift(55)
    assert call(token).status_code == 200
    frozen.shift(245)
    assert call(token).status_code == 503


@each_proxy_response
def test_proxys_error_does_not_refuse_an_expired_token(build, peer, from_proxy):
    peer.routes[EXPIRED] = from_proxy

    assert build()(forge({"exp": int(time.time())}), {"X-Service-Token": "fernet"}).status_code == 503


def test_follows_key_rotation_and_the_revocation_list(build, peer, frozen):
    call, old, new = build(), forge(), forge(key=KEYS["next"])
    assert [call(token).status_code for token in (old, new, new)] == [200, 401, 401]
    assert len(peer.received(JWKS)) == 1
    peer.routes[JWKS] = 200, {"keys": [KEYS["next"].as_dict(private=False)]}
    frozen.shift(4)
    assert [call(token).status_code for token in (new, old)] == [200, 401]
    peer.routes[REVOCATIONS] = 200, {"revoked_jtis": ["token-id"]}
    frozen.shift(4)
    assert call(new).status_code == 401


@pytest.mark.case("T94")
@pytest.mark.parametrize(("offset", "status"), [(-61, 401), (-60, 200), (899, 200), (900, 401)])
def test_a_service_token_alone_does_not_extend_validity(build, peer, frozen, offset, status):
    token = forge()
    frozen.shift(offset)
    peer.routes["/v3/auth/tokens?allow_expired=1"] = (404, {"error": {"error": "not_found"}})
    assert build()(token, {"X-Service-Token": "fernet"}).status_code == status


def test_reads_the_service_configuration_file(build, tmp_path):
    (tmp_path / "api.conf").write_text("[delegation_auth]\nservice_types = image\n")
    conf = cfg.ConfigOpts()
    conf([], default_config_files=[str(tmp_path / "api.conf")], default_config_dirs=[])
    assert build(oslo_config_config=conf)(forge({"aud": ["openstack-apis:a:image"]})).status_code == 200


@pytest.mark.parametrize(
    ("name", "value"),
    [("public_endpoint", "host"), ("clock_skew", 61), ("certfile", "x"), ("typo", 1)],
)
def test_a_bad_option_stops_start_up(build, name, value):
    with pytest.raises(ConfigurationError, match=name):
        build(**{f"delegation_{name}": value})


def test_paste_file_with_the_former_resolver_options_still_starts(build):
    options = {"delegation_resolve_grants": "true", "delegation_resolve_tokens": "true"}

    assert build(**options, delegation_resolver_cache_time="10")(forge()).status_code == 200


@pytest.fixture
def actor_lines(caplog):
    caplog.set_level("INFO", "moorage_auth.actor")

    def lines():
        records = (record for record in caplog.records if record.name == "moorage_auth.actor")
        return [dict(word.split("=") for word in record.getMessage().split(" ")) for record in records]

    return lines


def test_log_names_the_actor_without_the_token_or_the_query(build, actor_lines):
    def application(environ, start_response):
        environ["PATH_INFO"] = "/routed"
        start_response("403 Forbidden", [("X-OpenStack-Request-ID", "req-1")])
        return []

    token = forge(WORKLOAD)
    build(application)(token, path=f"/servers/a%0Aactor=b%20%C3%A9%FF?secret={token}")

    who = {"actor": "project/csi", "grant": "g", "user": "user", "token_id": "token-id"}
    what = {"request": "req-1", "method": "GET", "path": "/servers/a%0Aactor%3Db%20%C3%A9%FF", "status": "403"}
    assert actor_lines() == [who | what]


def test_line_goes_to_swifts_own_log_with_its_transaction_id(build, caplog):
    caplog.set_level("INFO", "proxy-server")

    build()(forge(WORKLOAD), environ={"swift.trans_id": "tx1"})

    [line] = (record.getMessage() for record in caplog.records if record.name == "proxy-server")
    assert {"actor=project/csi", "request=tx1"} <= set(line.split())


def test_request_that_raises_is_logged(build, actor_lines):
    def application(environ, _start_response):
        environ["openstack.request_id"] = "req-2"
        raise RuntimeError

    with pytest.raises(RuntimeError):
        build(application)(forge({"delegation_context": ON_BEHALF_OF, "amr": ["on_behalf_of"]}))

    [line] = actor_lines()
    assert {"actor": "spiffe://cloud/heat", "grant": "-", "request": "req-2", "status": "error"}.items() <= line.items()


def test_other_requests_name_no_actor(build, actor_lines):
    call = build(delay_auth_decision=True)
    for token in (None, "fernet", forge({"exp": 1})):
        assert call(token, {"X-Actor-Id": "someone"}).status_code == 200

    assert actor_lines() == []
