"""The events that a history must contain, so that it cannot keep the rules by doing nothing.

Each check yields a sentence for each event that is missing.
"""

from collections import Counter

from tests.delegation.partitions.history import KEYSTONE_CHANGES, NODES, REVOCATIONS, UNAVAILABLE, Effect, Kind
from tests.delegation.partitions.rules import calls_beside_a_healthy_node, is_during_outage, overdue_calls

RETRANSMISSION_SECONDS = 1
"""The time after which TCP repeats the first packet of a connection. Several later losses add up to as much."""


def every_kind_of_request_succeeded(history):
    succeeded = {request.kind for request in history.requests if request.has_succeeded}
    yield from (f"no request of the kind {kind} succeeded" for kind in Kind if kind not in succeeded)


def every_node_refused_every_kind_of_revoked_access(history):
    refusals = {
        (revocation.kind, use.node)
        for revocation in history.revocations()
        for use in history.uses_after(revocation)
        if use.is_refused
    }
    for kind in REVOCATIONS:
        yield from (f"node {node} refused nothing after a {kind}" for node in NODES if (kind, node) not in refusals)


def every_bound_was_tested(history):
    """A token that has also lost its key, for example, would be refused even if its grant's deletion were missed."""
    tested = {
        revocation.kind
        for revocation in history.revocations() + history.of(*KEYSTONE_CHANGES)
        for call in overdue_calls(history, revocation)
        if not any(history.may_be_revoked(other, by=call.end) for other in {*call.targets} - {*revocation.targets})
    }
    for kind in (*REVOCATIONS, *KEYSTONE_CHANGES):
        if kind not in tested:
            yield f"no worker got a token after the bound of a {kind}"


def an_assertion_was_replayed(history):
    accepted = {request.nonce for request in history.of(Kind.ASSERT) if request.has_succeeded}
    if not any(request.is_refused and request.nonce in accepted for request in history.of(Kind.ASSERT)):
        yield "no assertion was both accepted and refused"


def an_idempotency_key_was_repeated(history):
    keys = Counter(request.nonce for request in history.of(Kind.CREATE) if request.has_succeeded)
    if not any(count > 1 for count in keys.values()):
        yield "no key succeeded twice"


def every_fault_had_an_effect(history):
    yield from (f"{fault} had no effect" for fault in history.faults if not has_had_effect(history, fault))


def a_cut_off_node_was_offered_revoked_access(history):
    if not any(has_offered_revoked_access(history, fault) for fault in history.faults):
        yield "no node that missed a revocation was asked for that access"


def a_caller_met_a_cut_off_node(history):
    if not any(call.has_retried for call in calls_beside_a_healthy_node(history)):
        yield "no caller needed a second attempt while a node was healthy"


def a_worker_met_an_outage(history):
    if not any(is_during_outage(history, call) for call in history.of(Kind.FILTER)):
        yield "no worker got a token while its node was failing"


def every_node_listed_its_grants(history):
    yield from (f"node {node} listed no grant" for node in NODES if not history.stored_grants.get(node))


REQUEST_EVIDENCE = (
    every_kind_of_request_succeeded,
    every_node_refused_every_kind_of_revoked_access,
    every_bound_was_tested,
    an_assertion_was_replayed,
    an_idempotency_key_was_repeated,
)
"""The evidence that the workload supplies without a fault."""

CUT_OFF_EVIDENCE = (a_cut_off_node_was_offered_revoked_access, a_caller_met_a_cut_off_node, a_worker_met_an_outage)

EVIDENCE = (
    *REQUEST_EVIDENCE,
    *CUT_OFF_EVIDENCE,
    every_fault_had_an_effect,
    every_node_listed_its_grants,
)


def has_had_effect(history, fault):
    requests = history.overlapping(fault)
    failed_nodes = {request.node for request in requests if request.status == UNAVAILABLE}

    match fault.effect:
        case Effect.ONE_NODE_FAILS:
            return bool(failed_nodes)
        case Effect.ALL_NODES_FAIL:
            return failed_nodes == set(NODES)
        case Effect.MEMBER_LOSES_LEADER:
            return fault.has_member_lost_leader
        case Effect.REQUESTS_WAIT:
            return any(request.end - request.start >= RETRANSMISSION_SECONDS for request in requests)


def has_offered_revoked_access(history, fault):
    """Whether access was revoked during the fault, and then tried at a node that the fault had stopped."""
    stopped = {request.node for request in history.overlapping(fault) if request.status == UNAVAILABLE}
    revocations = [revocation for revocation in history.revocations() if revocation.start > fault.start]

    uses = (use for revocation in revocations for use in history.uses_after(revocation))
    return any(use.node in stopped and use.end < fault.end for use in uses)
