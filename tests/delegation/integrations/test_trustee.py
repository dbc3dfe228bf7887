"""The `v4trustee` plugin chooses between a grant and a password."""

import pytest
from keystoneauth1 import exceptions, loading
from keystoneauth1.identity import generic
from keystoneauth1.session import Session

from moorage_auth.exceptions import GrantDisabled, Unavailable
from moorage_auth.plugins.trustee import SHARED, SharedGrants
from moorage_auth.reference import GrantReference

TOKEN = "/v4/oauth2/d/token"
CATALOG = [
    {"type": name, "endpoints": [{"interface": "public", "url": f"https://{name}.invalid"}]}
    for name in ("identity", "image")
]


@pytest.fixture
def load(peer):
    peer.routes[TOKEN] = lambda: (200, {"access_token": f"secret-{len(peer.received(TOKEN))}", "expires_in": 900})
    peer.routes["/v3/auth/tokens"] = 200, {"token": {"methods": ["service_grant"], "catalog": CATALOG}}
    defaults = {"delegation_url": peer.url, "svid_cert": peer.cert, "svid_key": peer.key, "bundle": peer.ca}
    defaults |= {"auth_url": f"{peer.url}/v3", "user_id": "heat", "password": "secret", "trust_id": "sg.g.d"}
    return lambda **options: loading.get_plugin_loader("v4trustee").load_from_options(**defaults | options)


def test_a_reference_is_redeemed(load, peer):
    assert Session(load()).get_token() == "secret-1"
    assert peer.received(TOKEN)[0]["grant_id"] == ["g"]


@pytest.mark.parametrize("trust_id", ["0123abcd", None])
def test_other_ids_use_the_password(load, trust_id):
    assert isinstance(load(trust_id=trust_id), generic.Password)


def test_a_trust_without_a_password_is_refused(load):
    with pytest.raises(exceptions.Unauthorized, match="password"):
        Session(load(trust_id="0123abcd", password=None)).get_token()


@pytest.mark.parametrize("trust_id", ["sg.", "sg.g", "sg..d", "sg.g...", "sg.g/../h.d", "sg.g.d\n"])
def test_a_malformed_reference_sends_nothing(load, peer, trust_id):
    with pytest.raises(exceptions.Unauthorized, match=r"sg\.GRANT_ID\.DOMAIN_ID"):
        Session(load(trust_id=trust_id)).get_token()
    assert peer.requests == []


def test_identity_url_replaces_only_keystone(load):
    session = Session(load(identity_url="https://facade.invalid/v3"))
    assert session.get_endpoint(service_type="identity") == "https://facade.invalid/v3"
    assert session.get_endpoint(service_type="image") == "https://image.invalid"


@pytest.mark.parametrize("path", [TOKEN, "/v3/auth/tokens"])
@pytest.mark.parametrize(
    "response",
    [(503, {}), (200, {}), (302, {}), (404, "text"), (401, {"error": {"code": 401}}), (403, {"error": "Forbidden"})],
)
def test_a_wrong_answer_is_retryable(load, peer, path, response):
    peer.routes[path] = response
    with pytest.raises(Unavailable):
        Session(load()).get_token()


@pytest.mark.parametrize("url", [None, "http://delegation.invalid"])
def test_a_bad_delegation_url_is_named(load, url):
    with pytest.raises(exceptions.OptionError, match="delegation_url"):
        load(delegation_url=url)


@pytest.fixture
def token(load, frozen):
    """The token of a newly loaded plugin, with reuse turned on."""
    return lambda **options: Session(load(**{"token_reuse_time": 60} | options)).get_token()


def test_reuse_is_off_by_default(load):
    assert [Session(load()).get_token() for _ in range(2)] == ["secret-1", "secret-2"]


def test_a_token_is_reused_for_a_limited_time(token, frozen):
    for seconds, expected in [(0, "secret-1"), (59, "secret-1"), (1, "secret-2")]:
        frozen.shift(seconds)
        assert token() == expected


@pytest.mark.parametrize("other", [{"trust_id": "sg.h.d"}, {"identity_url": "https://facade.invalid/v3"}])
def test_reuse_needs_equal_options(token, other):
    assert token() != token(**other)


def test_a_forgotten_grant_is_redeemed_again(token, peer):
    token()
    peer.routes[TOKEN] = 403, {"error": "grant_disabled", "error_description": "refused"}
    SHARED.forget(GrantReference("g", "d"))
    with pytest.raises(GrantDisabled):
        token()


def test_the_oldest_shared_grant_is_dropped(load):
    shared, (first, second, third) = SharedGrants(capacity=2), (load(trust_id=f"sg.{id}.d") for id in "abc")
    for plugin in (first, second, third):
        shared.share(plugin, 60)
    assert shared.share(load(trust_id="sg.b.d"), 60) is second
    assert shared.share(load(trust_id="sg.a.d"), 60) is not first


@pytest.mark.parametrize("seconds", [-1, 301])
def test_a_bad_reuse_time_is_named(load, seconds):
    with pytest.raises(exceptions.OptionError, match="token_reuse_time"):
        load(token_reuse_time=seconds)
