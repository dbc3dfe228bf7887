"""The plugins and the grant client repeat a request on a new connection when one node fails."""

import itertools
import time

import pytest
from keystoneauth1 import exceptions
from keystoneauth1.session import Session

from moorage_auth import transport
from moorage_auth.exceptions import Unavailable
from moorage_auth.grants import GrantClient
from moorage_auth.plugins import ServiceGrant
from moorage_auth.plugins.credentials import Credentials

TOKEN = "/v4/oauth2/default/token"
DESCRIPTION = "/v3/auth/tokens"
GRANTS = "/v4/service-grants"
ISSUED = 200, {"access_token": "secret", "expires_in": 900}
REFUSED = 401, {"error": "invalid_client", "error_description": "refused"}
CUT_OFF = 503, {}, ("Retry-After", "1")
HANGS_UP = None


@pytest.fixture(autouse=True)
def no_waiting(monkeypatch):
    monkeypatch.setattr(time, "sleep", lambda _: pytest.fail("the caller waited"))


@pytest.fixture
def svid(tmp_path):
    path = tmp_path / "svid"
    path.write_text("first")
    return path


@pytest.fixture
def log_in(peer):
    peer.routes[DESCRIPTION] = 200, {"token": {"methods": ["service_grant"]}}

    def log_in(svid=None):
        source = {"assertion_source": str(svid)} if svid else {"svid_cert": peer.cert, "svid_key": peer.key}
        return Session(ServiceGrant(peer.url, grant_id="g", domain_id="default", bundle=peer.ca, **source)).get_token()

    return log_in


@pytest.fixture
def client(peer):
    peer.routes["/v4/self"] = 200, {"client": {"client_id": "c"}}
    return GrantClient(peer.url, Credentials(peer.cert, peer.key, peer.ca))


def in_turn(*responses):
    return itertools.cycle(responses).__next__


@pytest.mark.parametrize("failure", [CUT_OFF, HANGS_UP])
def test_a_redemption_passes_a_failed_node(peer, log_in, failure):
    peer.routes[TOKEN] = in_turn(failure, ISSUED)
    peer.routes[DESCRIPTION] = in_turn(failure, peer.routes[DESCRIPTION])

    assert log_in() == "secret"
    assert [path for path, _ in peer.requests] == [TOKEN, TOKEN, DESCRIPTION, DESCRIPTION]


def test_each_attempt_fetches_a_jwt_svid(peer, log_in, svid):
    def fail_once():
        svid.write_text("second")
        peer.routes[TOKEN] = REFUSED
        return CUT_OFF

    peer.routes[TOKEN] = fail_once

    with pytest.raises(exceptions.Unauthorized):
        log_in(svid)
    assert [form["client_assertion"] for form in peer.received(TOKEN)] == [["first"], ["second"]]


def test_a_jwt_svid_that_the_failed_node_did_not_use_works(peer, log_in, svid):
    peer.routes[TOKEN] = in_turn(CUT_OFF, ISSUED)

    assert log_in(svid) == "secret"


def test_a_jwt_svid_that_the_failed_node_used_up_is_no_refusal(peer, log_in, svid):
    peer.routes[TOKEN] = in_turn(CUT_OFF, REFUSED)

    with pytest.raises(Unavailable, match="used up"):
        log_in(svid)


def test_a_refused_certificate_stays_a_refusal(peer, log_in):
    peer.routes[TOKEN] = in_turn(CUT_OFF, REFUSED)

    with pytest.raises(exceptions.Unauthorized):
        log_in()


def test_the_attempts_of_one_creation_share_an_idempotency_key(peer, client):
    keys = []
    responses = in_turn(HANGS_UP, (201, {"service_grant": {"id": "g", "domain_id": "d"}}))

    def create():
        keys.append(peer.last_headers["Idempotency-Key"])
        return responses()

    peer.routes[GRANTS] = create
    for _ in range(2):
        assert client.create("user-token", "p").grant_id == "g"

    assert keys[0] == keys[1] != keys[2] == keys[3]


def test_a_deletion_whose_response_was_lost_succeeds(peer, client):
    peer.routes[f"{GRANTS}/g"] = in_turn(HANGS_UP, (404, {"error": {"error": "not_found"}}))

    assert client.delete("g") is None


@pytest.mark.parametrize(
    ("response", "seconds_each", "attempts"),
    [
        (CUT_OFF, 0, 4),
        (CUT_OFF, 15, 2),
        (HANGS_UP, 30, 1),
        ((503, {}, ("Retry-After", "2")), 0, 1),
        ((429, {}, ("Retry-After", "1")), 0, 1),
    ],
)
def test_attempts_are_limited(peer, client, monkeypatch, response, seconds_each, attempts):
    monkeypatch.setattr(transport, "monotonic", lambda: 100 + seconds_each * len(peer.requests))
    peer.routes["/v4/self"] = response

    with pytest.raises(Unavailable):
        client.client_id()
    assert len(peer.requests) == attempts
