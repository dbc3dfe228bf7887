"""How soon the filter refuses a revoked token, how rarely it asks for that, and how it behaves in an outage.

Nothing here uses the network. The revocation model runs the same filter in front of real nodes.
"""

import os
import sys
import threading
import time
from types import SimpleNamespace

import pytest
from tests.delegation.integrations.forged import KEYS, ON_BEHALF_OF, WORKLOAD, forge
from tests.delegation.integrations.scripted_service import JWKS, LIST, REFUSED, live_token

from moorage_auth.middleware.changes import UNCHANGED, Changes
from moorage_auth.middleware.claims import MAX_TOKEN_LIFETIME
from moorage_auth.middleware.freshness import MAX_BACKGROUND_READS, LruTable

pytestmark = pytest.mark.usefixtures("frozen")

TOKEN_CACHE_TIME = 300
CHAIN = {"delegation_context": ON_BEHALF_OF}
OTHER_GRANT = {"delegation_context.grant_id": "other"}
TWO_ROLES = {
    "openstack_context.roles": ["member", "reader"],
    "openstack_context.scope_roles": [{"id": name, "name": name} for name in ("member", "reader")],
}
OWN_TOKEN = {"act": None, "client_id": None, "delegation_context": {"auth_method": "plain"}}
OTHER_CLIENT = dict.fromkeys(("client_id", "act.client_id", "delegation_context.actor_client_id"), "glance")
OTHER_AUTHORITIES = [
    OTHER_GRANT,
    TWO_ROLES,
    CHAIN,
    CHAIN | {"delegation_context.root_jti": "other-root"},
    CHAIN | OTHER_CLIENT,
    OWN_TOKEN,
    OWN_TOKEN | {"jti": "other"},
]


def background_reads():
    return [thread for thread in threading.enumerate() if thread.name == "delegation-refresh"]


def settle():
    for thread in background_reads():
        thread.join()


@pytest.fixture(params=[True, False], ids=["with catalog", "without catalog"])
def with_catalog(request):
    return request.param


@pytest.fixture
def start_worker(api, with_catalog):
    """Start a worker with `auth_token`'s default cache time. Its calls return once their background reads end."""

    def start():
        call = api(token_cache_time=TOKEN_CACHE_TIME, include_service_catalog=with_catalog)

        def settled(token):
            response = call(token)
            settle()
            return response

        settled.unsettled = call
        return settled

    return start


@pytest.fixture
def status(start_worker):
    call = start_worker()
    return lambda token: call(token).status_code


@pytest.mark.parametrize(
    ("claims", "subject", "expected"),
    [
        ({}, "grant/g", 401),
        ({}, "client/heat", 401),
        (WORKLOAD, "grant/g", 401),
        (CHAIN, "operations", 401),
        (CHAIN, "client/heat", 401),
        ({}, "grant/other", 200),
        ({}, "client/other", 200),
        ({}, "operations", 200),
    ],
)
def test_listed_change_takes_effect_after_four_seconds(status, delegation, frozen, claims, subject, expected):
    token = forge(claims)
    assert status(token) == 200

    delegation.list_change(subject)
    delegation.answer_checks(REFUSED)
    frozen.shift(3.9)
    assert status(token) == 200

    frozen.shift(0.1)
    assert status(token) == expected


def test_listed_change_that_leaves_the_access_costs_one_check(status, delegation, frozen):
    token = forge()
    assert status(token) == 200
    checks = delegation.checks

    delegation.list_change("client/heat")
    for _ in range(3):
        frozen.shift(4)
        assert status(token) == 200

    assert delegation.checks == checks + 1


def test_second_change_of_a_grant_outdates_the_check_of_the_first(status, delegation, frozen):
    token = forge()
    delegation.list_change("grant/g")
    assert status(token) == 200

    delegation.list_change("grant/g")
    delegation.answer_checks(REFUSED)
    frozen.shift(4)
    assert status(token) == 401


def test_resumed_grant_works_again(status, delegation, frozen):
    token = forge()
    delegation.list_change("grant/g")
    delegation.answer_checks(REFUSED)
    assert status(token) == 401

    delegation.answer_checks((200, live_token("member")))
    frozen.shift(2)
    assert status(token) == 200


def test_new_token_has_a_role_that_returned_after_the_last_check(start_worker, delegation, frozen):
    call = start_worker()
    delegation.list_change("grant/g")
    delegation.answer_checks((200, live_token("reader")))
    assert call(forge(TWO_ROLES)).json["X-Roles"] == "reader"

    delegation.answer_checks((200, live_token("member", "reader")))
    frozen.shift(2)
    assert call(forge(TWO_ROLES)).json["X-Roles"] == "member,reader"


@pytest.mark.parametrize(("live_roles", "delay"), [(["member", "reader"], 2), (["reader"], 0)])
def test_token_that_shows_no_returned_role_needs_no_new_check(status, delegation, frozen, live_roles, delay):
    delegation.list_change("grant/g")
    delegation.answer_checks((200, live_token(*live_roles)))
    assert status(forge(TWO_ROLES)) == 200

    frozen.shift(delay)
    assert (status(forge(TWO_ROLES)), delegation.checks) == (200, 1)


def test_refused_token_is_not_checked_for_each_request(status, delegation):
    token = forge()
    delegation.list_change("grant/g")
    delegation.answer_checks(REFUSED)

    assert [status(token) for _ in range(3)] == [401] * 3
    assert delegation.checks == 1


def test_new_worker_knows_of_earlier_changes(start_worker, delegation):
    token = forge()
    delegation.list_change("grant/g")
    delegation.routes["/v3/auth/tokens?nocatalog"] = REFUSED
    call = start_worker()
    assert call(forge(OTHER_GRANT | {"jti": "other"})).status_code == 200

    delegation.answer_checks(REFUSED)
    assert call(token).status_code == 401


def test_forked_worker_reads_the_list_itself(status, delegation, monkeypatch):
    token = forge()
    assert status(token) == 200

    delegation.list_change("grant/g")
    delegation.answer_checks(REFUSED)
    monkeypatch.setattr(os, "getpid", lambda: -1)
    assert status(token) == 401


def test_node_that_lists_no_changes_brings_no_token_back(status, delegation, frozen):
    token, other = forge(), forge(OTHER_GRANT)
    delegation.list_change("grant/g")
    assert status(other) == 200

    delegation.changes.clear()
    delegation.answer_checks(REFUSED)
    frozen.shift(4)
    assert status(token) == 401


def test_check_that_overlaps_a_change_does_not_cover_it(start_worker, delegation, frozen):
    call, token, other = start_worker(), forge(), forge(OTHER_GRANT)
    assert call(other).status_code == 200

    def accept_and_then_revoke():
        delegation.answer_checks(REFUSED)
        delegation.list_change("grant/g")
        frozen.shift(4)
        assert call(other).status_code == 200
        return 200, live_token("member")

    delegation.list_change("grant/g")
    delegation.answer_checks(accept_and_then_revoke)
    frozen.shift(4)

    assert [call(token).status_code for _ in range(2)] == [200, 401]


def test_withdrawn_key_takes_effect_although_a_proxy_caches_the_key_set(status, delegation, frozen):
    token = forge()
    assert status(token) == 200

    delegation.key_ids = ["next"]
    frozen.shift(4)
    assert [status(token), status(forge(key=KEYS["next"]))] == [401, 200]


def test_new_key_is_accepted_after_a_second(status, delegation, frozen):
    new = forge(key=KEYS["next"])
    assert [status(forge()), status(new), status(new)] == [200, 401, 401]
    assert delegation.count(LIST) == 1

    delegation.key_ids = ["a", "next"]
    frozen.shift(1)
    assert status(new) == 200


def test_key_set_is_fetched_only_for_a_new_key(status, delegation, frozen):
    for _ in range(3):
        assert status(forge()) == 200
        frozen.shift(200)

    assert (delegation.count(LIST), delegation.count(JWKS)) == (3, 1)


def test_idle_worker_checks_before_it_accepts(status, delegation, frozen):
    token = forge()
    assert status(token) == 200

    delegation.answer_checks(REFUSED)
    frozen.shift(55)
    assert status(token) == 401


def test_busy_worker_checks_off_the_requests_path(start_worker, delegation, frozen):
    call, token, may_answer = start_worker(), forge(), threading.Event()
    assert call(token).status_code == 200
    checks = delegation.checks

    frozen.shift(44)
    assert (call(token).status_code, delegation.checks) == (200, checks)

    delegation.answer_checks(lambda: may_answer.wait(60) and REFUSED)
    frozen.shift(1)
    assert [call.unsettled(token).status_code for _ in range(3)] == [200] * 3

    may_answer.set()
    settle()
    assert (call(token).status_code, delegation.checks) == (401, checks + 1)


def test_background_checks_are_limited(start_worker, delegation, frozen):
    call, may_answer = start_worker(), threading.Event()
    tokens = [forge({"delegation_context.grant_id": f"g{n}"}) for n in range(MAX_BACKGROUND_READS + 1)]
    assert {call(token).status_code for token in tokens} == {200}

    delegation.answer_checks(lambda: may_answer.wait(60) and REFUSED)
    frozen.shift(45)
    assert {call.unsettled(token).status_code for token in tokens} == {200}
    started = len(background_reads())

    may_answer.set()
    settle()
    assert started == MAX_BACKGROUND_READS


def test_uwsgi_without_threads_checks_on_the_requests_path(status, delegation, frozen, monkeypatch):
    monkeypatch.setitem(sys.modules, "uwsgi", SimpleNamespace(has_threads=0))
    token = forge()
    assert status(token) == 200
    delegation.answer_checks(REFUSED)

    frozen.shift(50)
    assert [status(token), status(token)] == [200, 200]
    frozen.shift(5)
    assert status(token) == 401


def test_one_check_covers_all_tokens_of_a_grant(status, delegation, frozen):
    tokens = [forge({"jti": f"token-{n}"}) for n in range(3)]
    others = [forge(changes) for changes in OTHER_AUTHORITIES]
    frozen.shift(55)

    assert ([status(token) for token in tokens], delegation.checks) == ([200] * 3, 1)
    assert ({status(token) for token in others}, delegation.checks) == ({200}, 1 + len(others))


def test_issue_of_a_token_counts_as_a_check(status, delegation, with_catalog):
    for number in range(3):
        assert status(forge({"delegation_context.grant_id": f"g{number}"})) == 200

    assert delegation.checks == (1 if with_catalog else 0)


@pytest.mark.parametrize(("lead", "age", "expected"), [(50, 55, 401), (-50, 0, 200)])
def test_age_of_a_token_is_measured_on_the_services_clock(api, delegation, frozen, lead, age, expected):
    delegation.clock_error = lead
    delegation.answer_checks(REFUSED)
    token = forge({"iat": int(time.time()) + lead})

    frozen.shift(age + (0 if lead > 0 else 10))
    assert api(include_service_catalog=False)(token).status_code == expected


def test_check_only_narrows_the_roles(start_worker, delegation, frozen):
    call, token = start_worker(), forge(TWO_ROLES)

    delegation.answer_checks((200, live_token("reader", "admin")))
    frozen.shift(55)
    assert call(token).json["X-Roles"] == "reader"

    delegation.answer_checks((200, live_token("admin")))
    frozen.shift(55)
    assert call(token).status_code == 401


@pytest.mark.case("T76")
@pytest.mark.parametrize("unreachable", ["service", "Keystone"])
def test_outage_is_bridged_for_token_cache_time(status, delegation, frozen, unreachable):
    token = forge()
    assert status(token) == 200
    routes = dict(delegation.routes)

    delegation.is_down = unreachable == "service"
    delegation.answer_checks((503, {}))
    frozen.shift(TOKEN_CACHE_TIME - 1)
    assert status(token) == 200
    frozen.shift(1)
    assert [status(token), status("fernet")] == [503, 200]

    delegation.is_down, delegation.routes = False, routes
    frozen.shift(2)
    assert status(token) == 200


def test_new_token_does_not_outlast_an_old_list(api, delegation, frozen):
    call = api(token_cache_time=TOKEN_CACHE_TIME, include_service_catalog=False)
    assert call(forge()).status_code == 200

    delegation.is_down = True
    frozen.shift(TOKEN_CACHE_TIME)
    assert call(forge()).status_code == 503


@pytest.mark.parametrize("was_refused", [True, False])
def test_outage_brings_no_revoked_token_back(status, delegation, frozen, was_refused):
    token = forge()
    assert status(token) == 200

    if was_refused:
        delegation.answer_checks(REFUSED)
        frozen.shift(55)
        assert status(token) == 401
    else:
        delegation.list_change("grant/g")
        frozen.shift(4)
        assert status(forge(OTHER_GRANT)) == 200

    delegation.is_down = True
    frozen.shift(4)
    assert status(token) == 503


def test_service_before_its_upgrade_revokes_within_a_minute(status, delegation, frozen):
    delegation.routes[LIST] = 200, {"revoked_jtis": []}
    token = forge()
    assert status(token) == 200

    delegation.answer_checks(REFUSED)
    frozen.shift(55)
    assert status(token) == 401


def test_change_is_forgotten_once_no_token_can_match_it(delegation):
    def remembered():
        return [name for name in "ab" if changes.last_version({"delegation_context": {"grant_id": name}}) != UNCHANGED]

    changes = Changes()
    for now, name in enumerate("aba"):
        delegation.list_change(f"grant/{name}")
        changes.add(delegation.changes[-1:], now)

    changes.add([], now=1 + MAX_TOKEN_LIFETIME)
    assert remembered() == ["a", "b"]
    changes.add([], now=2 + MAX_TOKEN_LIFETIME)
    assert remembered() == ["a"]


def test_full_table_drops_the_least_recently_used_entry():
    table = LruTable(2)
    for key in "ab":
        table.put(key, key)

    table.get("a")
    table.put("c", "c")

    assert [table.get(key) for key in "abc"] == ["a", None, "c"]
