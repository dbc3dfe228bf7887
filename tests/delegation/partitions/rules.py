"""The rules that the service must keep in every history. Each yields a sentence for each violation."""

from collections import Counter

from tests.delegation.bounds import KEYSTONE_BOUND, NEW_KEY_BOUND, OUTAGE_BOUND, RETRY_BOUND, SERVICE_BOUND
from tests.delegation.partitions.history import KEYSTONE_CHANGES, NO_RESPONSE, NODES, UNAVAILABLE, USES, Effect, Kind

RECOVERY_SECONDS = 90
HEALTHY_SECONDS = 2
"""A healthy node has also failed no request for this long before and after a call."""


def revoked_access_never_works(history):
    for revocation in history.revocations():
        for use in history.uses_after(revocation):
            if use.has_succeeded:
                yield f"{use}, after {revocation}"


def service_revocation_takes_effect_within_its_bound(history):
    for revocation in history.revocations():
        calls = overdue_calls(history, revocation)
        yield from (f"{call}, after {revocation}" for call in calls if call.has_succeeded)


def keystone_change_takes_effect_within_its_bound(history):
    for change in history.of(*KEYSTONE_CHANGES):
        yield from (f"{call}, after {change}" for call in overdue_calls(history, change) if call.has_succeeded)


def outage_fails_closed(history):
    """The last check of a revoked token is no later than the revocation's bound."""
    for revocation in history.revocations() + history.of(*KEYSTONE_CHANGES):
        calls = history.uses_after(revocation, [Kind.FILTER], _bound_of(revocation) + OUTAGE_BOUND)
        yield from (f"{call}, after {revocation}" for call in calls if call.has_succeeded)


def refused_token_stays_refused(history):
    """Each worker handles one request at a time, and a grant has one token."""
    refusals = {}
    for call in sorted(history.of(Kind.FILTER), key=lambda call: call.start):
        if call.is_refused and not _may_lack_a_new_key(history, call):
            refusals[call.worker, call.targets] = call
        elif call.has_succeeded and (refusal := refusals.get((call.worker, call.targets))):
            yield f"{call}, after {refusal}"


def only_an_outage_causes_an_error(history):
    for call in history.of(Kind.FILTER):
        if call.status == UNAVAILABLE and not is_during_outage(history, call):
            yield str(call)


def only_revoked_access_is_refused(history):
    """Assertions are left out, because each is sent several times."""
    for use in history.of(Kind.REDEEM, Kind.VALIDATE, Kind.FILTER):
        may_be_revoked = any(history.may_be_revoked(target, by=use.end) for target in use.targets)
        if use.is_refused and not may_be_revoked and not _may_lack_a_new_key(history, use):
            yield str(use)


def assertion_is_accepted_once(history):
    accepted = Counter(request.nonce for request in history.of(Kind.ASSERT) if request.has_succeeded)
    yield from (f"{nonce} was accepted {count} times" for nonce, count in accepted.items() if count > 1)


def acknowledged_grant_stays(history):
    created = {request.targets[0] for request in history.of(Kind.CREATE) if request.has_succeeded}
    kept = {grant for grant in created if not history.may_be_revoked(grant)}

    for node, stored in history.stored_grants.items():
        yield from (f"node {node} does not list {grant}" for grant in kept - stored.keys())


def deleted_grant_stays_deleted(history):
    deleted = {request.targets[0] for request in history.revocations() if request.kind is Kind.DELETE}

    for node, stored in history.stored_grants.items():
        yield from (f"node {node} lists {grant}" for grant in deleted & stored.keys())


def idempotency_key_creates_one_grant(history):
    """A grant whose creation got 503 appears only in the lists, and a deleted one only in the responses."""
    grants = {request.targets[0]: request.nonce for request in history.of(Kind.CREATE) if request.has_succeeded}
    for stored in history.stored_grants.values():
        grants |= stored

    yield from (f"{key} created {count} grants" for key, count in Counter(grants.values()).items() if count > 1)


def every_token_is_audited(history):
    for request in history.requests:
        if request.token_id and request.token_id not in history.audited_tokens:
            yield str(request)


def every_request_is_answered(history):
    """The only allowed server error is 503, which tells the caller to try again."""
    for request in history.requests:
        if request.status == NO_RESPONSE or (request.status >= 500 and request.status != UNAVAILABLE):
            yield str(request)


def every_node_recovers(history):
    for fault in history.faults:
        yield from (f"node {node} has not recovered from {fault}" for node in unrecovered_nodes(history, fault))


def retries_reach_a_healthy_node(history):
    for call in calls_beside_a_healthy_node(history):
        if not call.has_succeeded:
            yield str(call)


RULES = (
    revoked_access_never_works,
    service_revocation_takes_effect_within_its_bound,
    keystone_change_takes_effect_within_its_bound,
    outage_fails_closed,
    refused_token_stays_refused,
    only_an_outage_causes_an_error,
    only_revoked_access_is_refused,
    assertion_is_accepted_once,
    acknowledged_grant_stays,
    deleted_grant_stays_deleted,
    idempotency_key_creates_one_grant,
    every_token_is_audited,
    every_request_is_answered,
    every_node_recovers,
    retries_reach_a_healthy_node,
)


def violations(history, rules):
    """Return the sentences of each broken rule, by its name."""
    return {rule.__name__: found for rule in rules if (found := list(rule(history)))}


def overdue_calls(history, revocation):
    """Return the requests that a worker had to refuse, because the bound had passed and its node was answering."""
    calls = history.uses_after(revocation, [Kind.FILTER], _bound_of(revocation))
    return [call for call in calls if not is_during_outage(history, call)]


def is_during_outage(history, call):
    outages = (outage for outage in history.outages if outage.worker == call.worker)
    return any(outage.start < call.end and call.start < outage.end + RETRY_BOUND for outage in outages)


def _may_lack_a_new_key(history, use):
    """An emergency rotation signs with a key that no worker has seen."""
    rotations = history.of(Kind.WITHDRAW) if use.kind is Kind.FILTER else ()
    return any(rotation.start < use.end and use.start <= rotation.end + NEW_KEY_BOUND for rotation in rotations)


def _bound_of(revocation):
    return KEYSTONE_BOUND if revocation.kind in KEYSTONE_CHANGES else SERVICE_BOUND


def unrecovered_nodes(history, fault):
    """Return the nodes that have not both been ready and issued a token soon after the repair."""
    successes = {
        (request.node, request.kind)
        for request in history.requests
        if request.has_succeeded and fault.end <= request.start and request.end <= fault.end + RECOVERY_SECONDS
    }
    return [node for node in NODES if not {(node, Kind.PROBE), (node, Kind.REDEEM)} <= successes]


def calls_beside_a_healthy_node(history):
    """Yield the calls that started while one node was cut off, and during which another node failed no request.

    Other faults cause an election in etcd, which can stop every node between two of the history's requests.
    """
    faults = [fault for fault in history.faults if fault.effect is Effect.ONE_NODE_FAILS]

    for call in history.of(Kind.CALL):
        if any(fault.start <= call.start < fault.end for fault in faults) and _has_healthy_node(history, call):
            yield call


def _has_healthy_node(history, call):
    requests = history.overlapping(call, HEALTHY_SECONDS)
    serving = {request.node for request in requests if request.has_succeeded and request.kind in USES}
    failing = {request.node for request in requests if request.status == UNAVAILABLE}
    return bool(serving - failing)
