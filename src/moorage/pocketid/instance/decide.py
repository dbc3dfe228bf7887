"""Decision rules for all instances. Rules for deployed servers are in `workload/decide.py`."""

from collections.abc import Callable, Iterator
from typing import Final, cast

from moorage.core.outcome import Done, Outcome, Waiting
from moorage.runtime.rules import first_result
from moorage.runtime.spec import Finalized

from .decide_deletion import DELETION, Decision, protect_key_secret, release_unused_key_secrets, requeue_after
from .state import FailureKind, InstanceState, Plan, ProbeFailure
from .workload.decide import POST_START_RULES, STARTUP_RULES, route_awaits_first_user
from .workload.takeover import claims_are_retained

REFUSED_POLL: Final = 60.0
"""Seconds between retries of errors that need user action. A Secret change triggers a retry immediately."""
UNREACHABLE_POLL: Final = 5.0
FIRST_USER_POLL: Final = 5.0


def decide(state: InstanceState) -> Plan | Outcome | Finalized:
    after = FIRST_USER_POLL if route_awaits_first_user(state) else requeue_after(state)
    return next((result for result in _decisions(state) if result is not None), Done(after=after))


def _decisions(state: InstanceState) -> Iterator[Decision]:
    """Start the workload, then probe the server, then expose it."""
    yield operator_may_deploy(state)

    deployed = state.deployed
    if deployed is not None:
        yield claims_are_retained(state, deployed)
    if state.instance.metadata.deletion_timestamp:
        yield cast(Decision, first_result(DELETION, state))
    if deployed is not None:
        yield from (rule(state, deployed) for rule in STARTUP_RULES)
    yield cast(Decision, first_result(RULES, state))
    if deployed is not None:
        yield from (rule(state, deployed) for rule in POST_START_RULES)


def operator_may_deploy(state: InstanceState) -> Decision:
    """Wait for missing rights. So does the deletion of a server that has run, because it could delete the volume."""
    status = state.instance.status
    has_run = bool(status.version or status.static_api_key_secret_name)
    if not state.missing_right or (state.instance.metadata.deletion_timestamp and not has_run):
        return None

    message = (
        f"the operator lacks the rights to deploy a server: {state.missing_right}. Set the chart value"
        " operator.deployPocketId to true, or declare a server that runs elsewhere with spec.external"
    )
    return Waiting("MissingPermission", message, after=REFUSED_POLL)


def api_key_exists(state: InstanceState) -> Decision:
    return Waiting("APIClientError", state.fault, after=REFUSED_POLL) if state.fault else None


def server_responds(state: InstanceState) -> Decision:
    """Wait if the server's probe failed.

    This polls without backoff, because the instance probes on behalf of all its clients.
    """
    match state.probe:
        case ProbeFailure(FailureKind.UNREACHABLE, message, 0.0):
            return Waiting("Unreachable", message, after=UNREACHABLE_POLL)
        case ProbeFailure(FailureKind.UNREACHABLE, message, after):
            return Waiting("Unreachable", message, after=after, keep=True)  # rate limited, not down
        case ProbeFailure(FailureKind.FORBIDDEN, message, _):
            return Waiting("NotAdministrator", message, after=REFUSED_POLL)
        case ProbeFailure(_, message, _):
            return Waiting("APIClientError", message, after=REFUSED_POLL)
    return None


def version_is_supported(state: InstanceState) -> Decision:
    lookup = state.probe
    if lookup is None or isinstance(lookup, ProbeFailure) or lookup.is_supported:
        return None
    message = f"Pocket-ID {lookup.text} is not supported: the version must be at least 2.14.0 and below 4.0.0"
    return Waiting("UnsupportedVersion", message, after=state.resync)


RULES: Final[tuple[Callable[[InstanceState], Decision], ...]] = (
    protect_key_secret,
    release_unused_key_secrets,
    api_key_exists,
    server_responds,
    version_is_supported,
)
