"""The policy of an instance, read from top to bottom: each rule answers with a plan, an outcome, or None for "go on".

Enters: a snapshot. Leaves: a plan, or what the pass came to. Pure. The server of an instance with `external` is used and never changed; what a
deployed one needs stands in `decide_deployed.py`, how an instance goes in `decide_deletion.py`. Source: spec/pocketid.md 2.1; seed 004.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, TypeAlias

from moorage.core.outcome import Done, Outcome, Waiting
from moorage.pocketid.types.instance import KEY_TOKEN
from moorage.runtime.rules import first_result
from moorage.runtime.spec import Finalized

from .decide_deletion import DELETION, protect_key_secret, release_unused_key_secrets, requeue_after
from .state import FailureKind, InstanceState, Plan, ProbeFailure
from .workload.decide import POST_START_RULES, STARTUP_RULES
from .workload.takeover import claims_are_retained

REFUSED_POLL: Final = 60.0
"""Seconds until another look after an answer that only a person can change; a changed Secret wakes us at once."""
UNREACHABLE_POLL: Final = 5.0
Decision: TypeAlias = Plan | Outcome | Finalized | None


def decide(state: InstanceState) -> Plan | Outcome | Finalized:
    """The next plan of this pass, or what it came to."""
    return next((result for result in _decisions(state) if result is not None), Done(after=requeue_after(state)))


def _decisions(state: InstanceState) -> Iterator[Decision]:
    """A deployed server runs before it is asked, and is asked before anything is put in front of it."""
    deployed = state.deployed
    if deployed is not None:
        yield claims_are_retained(state, deployed)
    if state.instance.metadata.deletion_timestamp:
        yield first_result(DELETION, state)
    if deployed is not None:
        yield from (rule(state, deployed) for rule in STARTUP_RULES)
    yield first_result(RULES, state)
    if deployed is not None:
        yield from (rule(state, deployed) for rule in POST_START_RULES)


def api_key_exists(state: InstanceState) -> Decision:
    """A watch on Secrets wakes us when it appears."""
    return Waiting("APIClientError", state.fault, after=REFUSED_POLL) if state.fault else None


def server_responds(state: InstanceState) -> Decision:
    """A broken wire is tried again within seconds, however long it was broken: one asks for all clients. A refusal within a minute."""
    match state.probe:
        case ProbeFailure(FailureKind.UNREACHABLE, message, 0.0):
            return Waiting("Unreachable", message, after=UNREACHABLE_POLL)
        case ProbeFailure(FailureKind.UNREACHABLE, message, after):
            return Waiting("Unreachable", message, after=after, keep=True)  # busy, which is not down
        case ProbeFailure(FailureKind.FORBIDDEN, message, _):
            return Waiting("NotAdministrator", _not_administrator(state, message), after=REFUSED_POLL)
        case ProbeFailure(_, message, _):
            return Waiting("APIClientError", message, after=REFUSED_POLL)
    return None


def _not_administrator(state: InstanceState, message: str) -> str:
    """What is wrong with the key, and where another one goes."""
    external = state.instance.spec.external
    name = (
        external.api_key_secret_ref.name if external is not None else state.instance.status.static_api_key_secret_name
    )
    key = external.api_key_secret_ref.key if external is not None else KEY_TOKEN
    return (
        f'the API key in Secret {state.instance.metadata.namespace}/{name}, key "{key}", is valid but cannot'
        " list clients, so its owner is not an administrator: use an administrator's API key, or promote its"
        f" owner in Pocket-ID ({message})"
    )


def version_is_supported(state: InstanceState) -> Decision:
    """One bad instance never harms the others: it is told on the instance, and looked at again at the resync."""
    lookup = state.probe
    if lookup is None or isinstance(lookup, ProbeFailure) or lookup.is_supported:
        return None
    message = f"Pocket-ID {lookup.text} is not supported: the version must be at least 2.14.0 and below 3.0.0"
    return Waiting("UnsupportedVersion", message, after=state.resync)


RULES: Final[tuple[Callable[[InstanceState], Decision], ...]] = (
    protect_key_secret, release_unused_key_secrets, api_key_exists, server_responds, version_is_supported,
)  # fmt: skip
