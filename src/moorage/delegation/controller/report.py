"""Build the status and events of a DelegatableService."""

from typing import Final

from moorage.core import conditions
from moorage.core.edits import HeldChange, combined
from moorage.core.health import Check
from moorage.core.meta import JsonObject
from moorage.core.outcome import Done, Outcome
from moorage.runtime.spec import Report

from .holds import held_change
from .state import Observed

REASONS: Final = {
    "Ready": (
        "Registered",
        "SecretNotFound",
        "SecretInvalid",
        "CredentialsRejected",
        "KeystoneUnavailable",
        "ServiceUnavailable",
        "DomainNotFound",
        "RoleNotFound",
        "SpecRejected",
        "ClientConflict",
        "ClientNotOwned",
        "AuthMethodMismatch",
        "ChangeHeldBack",
        "TooManySteps",
    )
}
EVENTS: Final = ("ClientCreated", "ClientUpdated", "ClientAdopted", "ClientRecreated", "ClientDeleted")


def report(state: Observed, outcome: Outcome) -> Report:
    if isinstance(outcome, Done):
        ready = conditions.true("Ready", "Registered", _describe_registration(state))
    elif state.deleting:
        message = (
            f"deletion is waiting: {outcome.message}. To leave the client as it is, set spec.deletionPolicy to Orphan"
        )
        ready = conditions.false("Ready", outcome.reason, message)
    else:
        ready = conditions.false("Ready", outcome.reason, outcome.message)
    status: JsonObject = {}
    if state.client:
        status["clientID"] = state.client.client_id if state.owned else None
    return Report((ready,), status, state.events, _checks(state), _held(state))


def _describe_registration(state: Observed) -> str:
    if state.service.spec.enabled is False:
        return "the client is registered and disabled"
    if state.client and state.client.unlimited_roles:
        return "the client is registered, and may hold every role, including admin. Set spec.maxRoles to limit it"
    return "the client is registered"


def _held(state: Observed) -> HeldChange | None:
    if state.deleting:
        return None
    if state.registry is None:  # the client could not be read, so the last known hold stays
        stored = state.service.status.held_change
        return combined(item.to_change() for item in stored.each) if stored else None
    return held_change(state) if state.owned else None


def _checks(state: Observed) -> tuple[Check, ...]:
    check = state.service_check
    if check is None:
        return ()

    is_unregistered = state.registry is not None and not state.owned
    return () if check.passed and is_unregistered else (check,)
