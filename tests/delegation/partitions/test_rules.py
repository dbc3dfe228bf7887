"""Each rule catches a history that breaks it, and each check of the evidence catches a history that lacks it."""

from dataclasses import replace

import pytest
from tests.delegation.bounds import KEYSTONE_BOUND, NEW_KEY_BOUND, OUTAGE_BOUND, RETRY_BOUND, SERVICE_BOUND
from tests.delegation.partitions import evidence, rules
from tests.delegation.partitions.evidence import EVIDENCE, has_had_effect
from tests.delegation.partitions.faults import CLUSTER_CUTS, DEFAULT_SEEDS, NODE_CUTS, plan_of
from tests.delegation.partitions.history import NO_RESPONSE, NODES, Effect, Fault, History, Kind, Outage, Request
from tests.delegation.partitions.rules import RECOVERY_SECONDS, RULES, violations

CUT, REPAIR = 10, 30
REVOKED = {Kind.DELETE: "deleted", Kind.DISABLE: "client", Kind.WITHDRAW: "key"}
LOST = {Kind.DISABLE_USER: "of a disabled user", Kind.REMOVE_ROLE: "without a role"}
ACKNOWLEDGED = 11.5
"""When all of these changes have ended."""
BOUNDS = dict.fromkeys(REVOKED.values(), SERVICE_BOUND) | dict.fromkeys(LOST.values(), KEYSTONE_BOUND)


def request(kind, start, status, *targets, node=1, seconds=0.5, **fields):
    return Request(kind, node, start, start + seconds, status, targets, **fields)


def call(start, status, *targets, worker="other"):
    return request(Kind.FILTER, start, status, *targets, node=None, worker=worker)


@pytest.fixture
def history():
    """Node 0 is cut off while access is revoked at node 1. The history keeps every rule, and has all the evidence."""
    before = [
        request(Kind.REGISTER, 0, 201),
        request(Kind.CREATE, 1, 201, "kept", nonce="first key"),
        request(Kind.CREATE, 2, 201, "kept", nonce="first key"),
        request(Kind.CREATE, 3, 201, "deleted", nonce="second key"),
        request(Kind.ASSERT, 4, 200, "kept", nonce="assertion", token_id="token"),
        request(Kind.ASSERT, 5, 401, "kept", nonce="assertion"),
        request(Kind.VALIDATE, 6, 200, "deleted"),
        request(Kind.STAGE, 7, 200),
    ]
    during = [
        *(request(kind, 11, 200, target) for kind, target in REVOKED.items()),
        *(request(kind, 11, 200, target, node=None) for kind, target in LOST.items()),
        call(12, 200, "kept", worker="cut off"),
        request(Kind.REDEEM, 12, 503, "deleted", node=0),
        request(Kind.REDEEM, 12, 200, "kept"),
        request(Kind.CALL, 12, 200, node=None, has_retried=True),
    ]
    after = [
        *(request(kind, 31, 200, node=node) for kind in (Kind.PROBE, Kind.REDEEM) for node in NODES),
        *(request(Kind.VALIDATE, 32, 401, target, node=node) for target in REVOKED.values() for node in NODES),
        *(call(80, 401, target, worker="busy") for target in BOUNDS),
    ]
    return History(
        requests=before + during + after,
        faults=[Fault("node 0 is cut off", Effect.ONE_NODE_FAILS, CUT, REPAIR)],
        outages=[Outage("cut off", CUT, REPAIR)],
        stored_grants={node: {"kept": "first key"} for node in NODES},
        audited_tokens={"token"},
    )


def broken(history, checks=RULES):
    return list(violations(history, checks))


def remove(history, **fields):
    history.requests = [item for item in history.requests if replace(item, **fields) != item]


def test_correct_history_passes(history):
    assert broken(history, (*RULES, *EVIDENCE)) == []


@pytest.mark.parametrize(
    ("added", "rule"),
    [
        (request(Kind.REDEEM, 12, 200, "deleted"), rules.revoked_access_never_works),
        (request(Kind.ASSERT, 12, 200, "kept", "client"), rules.revoked_access_never_works),
        (request(Kind.VALIDATE, 40, 200, "kept", "key"), rules.revoked_access_never_works),
        (request(Kind.REDEEM, 40, 400, "kept"), rules.only_revoked_access_is_refused),
        (request(Kind.VALIDATE, 8, 401, "deleted"), rules.only_revoked_access_is_refused),
        (request(Kind.ASSERT, 40, 200, "kept", nonce="assertion", node=2), rules.assertion_is_accepted_once),
        (request(Kind.CREATE, 40, 201, "lost", nonce="third key"), rules.acknowledged_grant_stays),
        (request(Kind.REDEEM, 40, 200, "kept", token_id="unknown"), rules.every_token_is_audited),
        (request(Kind.CREATE, 40, 500), rules.every_request_is_answered),
        (request(Kind.PROBE, 40, NO_RESPONSE), rules.every_request_is_answered),
        (request(Kind.CALL, 12, 503, node=None), rules.retries_reach_a_healthy_node),
        (call(40, 401, "kept"), rules.only_revoked_access_is_refused),
        (call(8, 401, "without a role"), rules.only_revoked_access_is_refused),
        (call(20, 503, "kept"), rules.only_an_outage_causes_an_error),
        (call(20, 500, "kept", worker="cut off"), rules.every_request_is_answered),
    ],
    ids=lambda value: getattr(value, "__name__", None) or value.kind,
)
def test_wrong_response_breaks_its_rule(history, added, rule):
    history.requests.append(added)

    assert broken(history) == [rule.__name__]


@pytest.mark.parametrize("target", BOUNDS)
def test_worker_may_accept_a_revoked_token_only_within_its_bound(history, target):
    deadline = ACKNOWLEDGED + BOUNDS[target]
    history.requests.append(call(deadline, 200, target))
    assert broken(history) == []

    history.requests.append(call(deadline + 0.1, 200, target))
    subject = "keystone_change" if target in LOST.values() else "service_revocation"
    assert broken(history) == [f"{subject}_takes_effect_within_its_bound"]


@pytest.mark.parametrize("target", BOUNDS)
def test_worker_in_an_outage_may_accept_a_revoked_token_only_for_the_cache_time(history, target):
    deadline = ACKNOWLEDGED + BOUNDS[target] + OUTAGE_BOUND
    history.outages.append(Outage("other", CUT, 2 * deadline))
    history.requests += [call(deadline, 200, target), call(deadline + 1, 503, target)]
    assert broken(history) == []

    history.requests.append(call(deadline + 0.1, 200, target))
    assert broken(history) == ["outage_fails_closed"]


@pytest.mark.parametrize(("start", "end"), [(41, 50), (20, 40 - RETRY_BOUND)], ids=["later", "earlier"])
def test_outage_at_another_time_is_no_excuse(history, start, end):
    history.outages.append(Outage("other", start, end))
    history.requests.append(call(40, 200, "deleted"))

    assert broken(history) == ["service_revocation_takes_effect_within_its_bound"]


def test_outage_does_not_bring_a_refused_token_back(history):
    history.requests += [call(13.5, 401, "deleted", worker="cut off"), call(14, 200, "deleted")]
    assert broken(history) == []

    history.requests.append(call(14, 200, "deleted", worker="cut off"))
    assert broken(history) == ["refused_token_stays_refused"]


def test_worker_may_refuse_a_valid_token_only_just_after_an_emergency_rotation(history):
    deadline = ACKNOWLEDGED + NEW_KEY_BOUND
    history.requests += [call(deadline, 401, "kept"), call(deadline + 1, 200, "kept")]
    assert broken(history) == []

    history.requests.append(call(deadline + 0.1, 401, "kept", worker="busy"))
    assert broken(history) == ["only_revoked_access_is_refused"]


def test_token_that_is_revoked_twice_tests_no_bound(history):
    remove(history, kind=Kind.FILTER, targets=("deleted",))
    history.requests.append(call(80, 401, "deleted", "key"))

    assert broken(history, EVIDENCE) == ["every_bound_was_tested"]


@pytest.mark.parametrize("status", [200, 400])
def test_use_that_overlaps_a_revocation_may_have_either_result(history, status):
    history.requests.append(request(Kind.REDEEM, 11.2, status, "deleted"))

    assert broken(history) == []


@pytest.mark.parametrize("is_applied", [True, False])
def test_deletion_that_got_503_may_have_either_result(history, is_applied):
    history.requests.append(request(Kind.DELETE, 40, 503, "kept"))
    history.requests.append(request(Kind.REDEEM, 41, 400 if is_applied else 200, "kept"))
    if is_applied:
        history.stored_grants = {node: {} for node in NODES}

    assert broken(history) == []


def test_deletion_that_got_404_is_acknowledged(history):
    history.requests.append(request(Kind.DELETE, 40, 404, "kept"))
    history.requests.append(request(Kind.REDEEM, 41, 200, "kept"))

    assert broken(history) == ["revoked_access_never_works", "deleted_grant_stays_deleted"]


@pytest.mark.parametrize(
    ("stored", "rule"),
    [
        ({}, rules.acknowledged_grant_stays),
        ({"kept": "first key", "deleted": "second key"}, rules.deleted_grant_stays_deleted),
        ({"kept": "first key", "twin": "first key"}, rules.idempotency_key_creates_one_grant),
        ({"kept": "first key", "twin of the deleted": "second key"}, rules.idempotency_key_creates_one_grant),
    ],
)
def test_wrong_list_at_one_node_breaks_its_rule(history, stored, rule):
    history.stored_grants[2] = stored

    assert broken(history) == [rule.__name__]


@pytest.mark.parametrize("kind", [Kind.PROBE, Kind.REDEEM])
@pytest.mark.parametrize(("start", "status"), [(CUT - 1, 200), (REPAIR + 1, 503), (REPAIR + RECOVERY_SECONDS, 200)])
def test_node_must_be_ready_and_issue_a_token_soon_after_the_repair(history, kind, start, status):
    remove(history, kind=kind, node=2)
    history.requests.append(request(kind, start, status, node=2))

    assert broken(history) == ["every_node_recovers"]


def test_caller_may_fail_while_no_node_is_healthy(history):
    history.requests.append(request(Kind.CALL, 12, 503, node=None))
    history.requests.append(request(Kind.REDEEM, 12.2, 503, "kept"))

    assert broken(history) == []


def test_caller_may_fail_during_an_election(history):
    history.requests.append(request(Kind.CALL, 12, 503, node=None))
    history.faults[0].effect = Effect.MEMBER_LOSES_LEADER

    assert broken(history) == []


@pytest.mark.parametrize(
    ("removed", "check"),
    [
        ({"kind": Kind.VALIDATE, "status": 200}, evidence.every_kind_of_request_succeeded),
        ({"targets": ("key",), "node": 2}, evidence.every_node_refused_every_kind_of_revoked_access),
        ({"kind": Kind.ASSERT, "status": 401}, evidence.an_assertion_was_replayed),
        ({"kind": Kind.CREATE, "start": 2}, evidence.an_idempotency_key_was_repeated),
        ({"status": 503}, evidence.every_fault_had_an_effect),
        ({"kind": Kind.DELETE}, evidence.a_cut_off_node_was_offered_revoked_access),
        ({"has_retried": True}, evidence.a_caller_met_a_cut_off_node),
        ({"kind": Kind.FILTER, "targets": ("without a role",)}, evidence.every_bound_was_tested),
        ({"worker": "cut off"}, evidence.a_worker_met_an_outage),
    ],
)
def test_missing_request_is_missing_evidence(history, removed, check):
    remove(history, **removed)

    assert check.__name__ in broken(history, EVIDENCE)


def test_history_without_requests_lacks_all_evidence():
    history = History(faults=[Fault("no cut", Effect.ONE_NODE_FAILS, CUT, REPAIR)])

    assert broken(history, EVIDENCE) == [check.__name__ for check in EVIDENCE]


@pytest.mark.parametrize("effect", [Effect.ALL_NODES_FAIL, Effect.MEMBER_LOSES_LEADER, Effect.REQUESTS_WAIT])
def test_fault_needs_its_own_effect(history, effect):
    fault = Fault("another cut", effect, CUT, REPAIR)
    assert not has_had_effect(history, fault)

    history.requests += [request(Kind.REDEEM, 20, 503, node=node, seconds=3) for node in NODES]
    fault.has_member_lost_leader = True
    assert has_had_effect(history, fault)


def test_default_seeds_use_every_cut_several_times():
    cuts = [episode.cut for seed in DEFAULT_SEEDS for episode in plan_of(seed)]

    assert min(cuts.count(cut) for cut in NODE_CUTS | CLUSTER_CUTS) >= 3
