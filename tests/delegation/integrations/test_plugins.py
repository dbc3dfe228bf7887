"""Renewal, back-off and error handling of the keystoneauth1 plugins."""

import logging
import pickle
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from keystoneauth1 import exceptions, loading, token_endpoint
from keystoneauth1.session import Session
from tests.delegation.proxy_responses import each_proxy_response
from tests.real.process import poll

from moorage_auth.exceptions import GrantDisabled, OperationExpired, Unavailable
from moorage_auth.plugins import exchange_or_forward

TOKEN = "/v4/oauth2/default/token"
NO_FILES = {"svid_cert": None, "svid_key": None}


def issuing(peer, lifetime=900):
    return lambda: (200, {"access_token": f"secret-{len(peer.received(TOKEN))}", "expires_in": lifetime})


@pytest.fixture
def connect(peer):
    peer.routes |= {TOKEN: issuing(peer), "/v3/auth/tokens": (200, {"token": {"methods": ["service_grant"]}})}

    def connect(name="v4servicegrant", **options):
        subject = {"grant_id": "g"} if name == "v4servicegrant" else {"token": "secret-0"}
        defaults = {"auth_url": peer.url, "domain_id": "default", "svid_cert": peer.cert, "svid_key": peer.key}
        return Session(
            loading.get_plugin_loader(name).load_from_options(bundle=peer.ca, **defaults | subject | options)
        )

    return connect


def test_threads_share_one_redemption(connect, peer):
    session = connect(audience="image, compute", scope="member,reader")
    with ThreadPoolExecutor(16) as pool:
        headers = list(pool.map(lambda _: session.get_auth_headers(), range(16)))
    assert headers == [{"X-Auth-Token": "secret-1", "Authorization": "Bearer secret-1"}] * 16
    [form] = peer.received(TOKEN)
    assert (form["audience"], form["scope"]) == (["image", "compute"], ["member reader"])


@pytest.mark.parametrize("lifetime", [60, 900])
def test_renews_at_a_share_of_the_lifetime(connect, peer, frozen, lifetime):
    peer.routes[TOKEN] = issuing(peer, lifetime)
    session = connect()
    for share, token in [(0, "secret-1"), (0.7, "secret-1"), (0.2, "secret-2")]:
        frozen.shift(lifetime * share)
        assert session.get_token() == token


def test_an_outage_keeps_the_token_until_it_expires(connect, peer, frozen):
    session = connect("v4onbehalfof")
    session.get_token()
    peer.routes[TOKEN] = 503, {}, ("Retry-After", "200")
    for seconds in (800, 50):
        frozen.shift(seconds)
        assert session.get_token() == "secret-1"
    frozen.shift(50)
    with pytest.raises(Unavailable):
        session.get_token()
    assert len(peer.received(TOKEN)) == 2


@each_proxy_response
@pytest.mark.parametrize("path", [TOKEN, "/v3/auth/tokens"])
def test_proxys_error_keeps_the_token(connect, peer, frozen, path, from_proxy):
    session = connect()
    session.get_token()

    peer.routes[path] = from_proxy
    frozen.shift(800)
    assert session.get_token() == "secret-1"


def test_waits_for_a_short_retry_after(connect, peer, monkeypatch):
    waits = []
    monkeypatch.setattr(time, "sleep", waits.append)
    peer.routes[TOKEN] = 429, {}, ("Retry-After", "2")
    with pytest.raises(Unavailable):
        connect().get_token()
    assert [2 <= wait <= 2.5 for wait in waits] == [True, True]


@pytest.mark.parametrize(
    ("code", "description", "kind"),
    [
        ("grant_disabled", "role_lost", GrantDisabled),
        ("invalid_grant", "operation lifetime exhausted", OperationExpired),
        ("invalid_grant", "unknown", exceptions.Unauthorized),
        ("invalid_scope", "unknown", exceptions.BadRequest),
    ],
)
def test_a_refusal_drops_the_token_and_is_remembered_briefly(connect, peer, frozen, code, description, kind):
    session = connect()
    session.get_token()
    frozen.shift(800)
    peer.routes[TOKEN] = 400, {"error": code, "error_description": description}
    for _ in range(3):
        with pytest.raises(kind) as raised:
            session.get_token()
        assert (raised.type, raised.value.details) == (kind, code)
    peer.routes[TOKEN] = issuing(peer)
    frozen.shift(10)
    assert session.get_token() == "secret-3"


def test_on_behalf_of_exchanges_its_latest_valid_token(connect, peer, frozen):
    session = connect("v4onbehalfof")
    for seconds in (0, 800, 0, 900):
        frozen.shift(seconds)
        session.invalidate()
        session.get_token()
    subjects = [
        (form["subject_token"][0], form["subject_token_type"][0].split(":")[-1]) for form in peer.received(TOKEN)
    ]
    original = ("secret-0", "keystone")
    assert subjects == [original, ("secret-1", "access_token"), ("secret-2", "access_token"), original]
    peer.routes[TOKEN] = 400, {"error": "invalid_grant", "error_description": "refused"}
    frozen.shift(900)
    with pytest.raises(OperationExpired):
        session.get_token()


def test_keep_alive_renews_without_requests(connect, peer, frozen):
    peer.routes[TOKEN] = issuing(peer, 1)
    session = connect("v4onbehalfof")
    with session.auth.keep_alive(session):
        frozen.shift(0.45)
        poll(lambda: len(peer.received(TOKEN)) == 2, what="a renewal")
    assert peer.received(TOKEN)[1]["subject_token"] == ["secret-1"]


def test_reads_the_assertion_file_for_each_redemption(connect, peer, tmp_path):
    session = connect(**NO_FILES, assertion_source=str(tmp_path / "svid"))
    for svid in ("first", "second"):
        (tmp_path / "svid").write_text(f"{svid}\n")
        session.invalidate()
        session.get_token()
        assert peer.received(TOKEN)[-1]["client_assertion"] == [svid]


def test_tokens_are_not_logged_exported_or_redirected(connect, peer, caplog):
    caplog.set_level(logging.DEBUG)
    session = connect("v4onbehalfof")
    session.get_token()
    assert "secret-" not in caplog.text
    assert session.auth.get_auth_state() is None
    with pytest.raises(TypeError):
        pickle.dumps(session.auth)
    peer.routes[TOKEN] = 307, {}, ("Location", "/elsewhere")
    with pytest.raises(exceptions.HttpError):
        connect("v4onbehalfof").get_token()
    assert peer.received("/elsewhere") == []


def test_cache_ids_distinguish_authority(connect):
    sessions = [
        connect(),
        connect(grant_id="h"),
        connect(scope="reader"),
        connect("v4onbehalfof"),
        connect("v4onbehalfof", token="other"),
    ]
    assert len({session.auth.get_cache_id() for session in sessions}) == len(sessions)


@pytest.mark.parametrize(
    "options",
    [{"svid_key": None}, NO_FILES, {"assertion_source": "svid"}, {"auth_url": "http://delegation.example.test"}],
)
def test_bad_options_are_named(connect, options):
    with pytest.raises(exceptions.OptionError, match=next(iter(options))):
        connect(**options)


def test_a_missing_agent_is_a_temporary_failure(connect, tmp_path):
    with pytest.raises(Unavailable, match="SVID"):
        connect(**NO_FILES, workload_api_socket=f"unix://{tmp_path}/agent.sock").get_token()


@pytest.mark.parametrize(
    ("response", "level"),
    [
        ((400, {"error": "invalid_grant", "error_description": "refused"}), "INFO"),
        ((401, {"error": "invalid_client", "error_description": "refused"}), "WARNING"),
        ((503, {}), "WARNING"),
    ],
)
def test_failed_exchange_forwards_the_token(peer, caplog, response, level):
    caplog.set_level(logging.INFO, "moorage_auth")
    peer.routes[TOKEN] = response
    forward = token_endpoint.Token(peer.url, "secret-0")
    svid = {"svid_cert": peer.cert, "svid_key": peer.key, "bundle": peer.ca}

    assert exchange_or_forward(peer.url, token="secret-0", domain_id="default", forward=forward, **svid) is forward
    assert [record.levelname for record in caplog.records if record.name.startswith("moorage_auth")] == [level]
    assert "secret-0" not in caplog.text
