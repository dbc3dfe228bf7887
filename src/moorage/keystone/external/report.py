"""Build an ExternalKeystone's conditions, status fields and events."""

from typing import Final

from moorage.core import conditions
from moorage.core.meta import JsonObject
from moorage.core.outcome import Outcome, Waiting
from moorage.keystone.types.backend import READY
from moorage.keystone.types.external import API_READY
from moorage.keystone.types.service import MAX_CAUSE_LENGTH, MAX_SKIPPED
from moorage.runtime.spec import Event, Report

from .state import ExternalState

_API_FAILURES: Final = (
    "AuthenticationFailed",
    "EndpointUnreachable",
    "TLSVerificationFailed",
    "NotAdministrator",
    "AdminSecretUnavailable",
    "CABundleUnavailable",
)
_WRITE_FAILURES: Final = ("ForeignObject", "WriteRefused")
REASONS: Final = {
    API_READY: ("Authenticated", *_API_FAILURES),
    READY: ("AllReady", *_API_FAILURES, *_WRITE_FAILURES, "Deleting"),
}
"""All reasons by condition type, for the generated reference."""
EVENTS: Final = (*_API_FAILURES, *_WRITE_FAILURES)
"""All event reasons, for the generated reference."""


def report(state: ExternalState, outcome: Outcome) -> Report:
    ready = conditions.true(READY, "AllReady", "backends can be attached")
    if isinstance(outcome, Waiting):
        ready = conditions.false(READY, outcome.reason, outcome.message)
    status = {"rejectedCredential": state.rejected_credential or None, "skippedBackends": _skipped(state) or None}
    events = (Event("Warning", ready.reason, ready.message),) if ready.reason in EVENTS else ()
    return Report((state.api, ready), status, events, checks=state.checks)


def _skipped(state: ExternalState) -> list[JsonObject]:
    """Publish the reasons for the backend controller, which sees only its own backend's files."""
    return [
        {"name": item.name, "observedGeneration": state.generations[item.name], "message": item.why[:MAX_CAUSE_LENGTH]}
        for item in state.excluded
        if item.fault
    ][:MAX_SKIPPED]
