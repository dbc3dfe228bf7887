"""Build the status, health checks and events of a PocketIDInstance."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from moorage.core import conditions
from moorage.core.health import Check, Result, pending
from moorage.core.meta import JsonObject
from moorage.core.outcome import Done, Outcome, Waiting
from moorage.pocketid.lifecycle.report import NAMESPACES_NOT_LISTED, with_warning
from moorage.pocketid.lifecycle.state import BLOCKED, current_ready
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import KEY_SUFFIX
from moorage.pocketid.types.references import READY
from moorage.runtime.routes import route_problem
from moorage.runtime.spec import Event, Report

from .state import FailureKind, InstanceState, ProbeFailure, WorkloadState
from .workload.children import ENCRYPTION_KEY, name_of
from .workload.decide import route_awaits_first_user
from .workload.holds import held_change
from .workload.render import route_name
from .workload.takeover import inherited_settings
from .workload.upgrades import kept_image_note

REASONS: Final = {
    READY: (
        "Ready", "Progressing", "Unreachable", "APIClientError", "NotAdministrator", "UnsupportedVersion",
        "SecretNotFound", "EncryptionKeyInvalid", "EncryptionKeyLost", "EncryptionKeyChanged", "VolumeClaimNotFound",
        "VolumeFixed", "ImageNotSet", "DowngradeRefused", "TemplateInvalid", "ForeignObject", "WriteRefused",
        "DeploymentUnavailable", "RouteUnavailable", "DeletionBlocked", "Deleting", "TakeoverBlocked",
        "LDAPIdentifierMissing", "InvalidSettings", "ChangeHeldBack", "MissingPermission",
    )
}  # fmt: skip
"""Condition reasons, for the generated reference."""
_QUIET: Final = frozenset({"Progressing"})
"""Transient reasons that emit no event."""
EVENTS: Final = (
    "ServerAttached", "ServerDeployed", "ServerUpgraded", "EncryptionKeyHeld", "APIKeyReplaced", "TooManySteps",
    "ObjectsLeft", "IssuerMismatch", "HTTPRouteNotAccepted", "AwaitingFirstUser", NAMESPACES_NOT_LISTED,
    "MissingScopes",
    *(reason for reason in REASONS[READY] if reason not in (*_QUIET, "Ready", "Deleting")),
)  # fmt: skip
"""Event reasons, for the generated reference."""
_SERVER: Final = "Server"


def report(state: InstanceState, outcome: Outcome) -> Report:
    result = with_warning(_readiness(state, outcome), NAMESPACES_NOT_LISTED, state.namespace_warning)
    result = with_warning(result, "AwaitingFirstUser", _first_user_warning(state))
    result = with_warning(result, "MissingScopes", state.scope_warning)

    held = held_change(state, state.deployed) if state.deployed else None
    return replace(result, checks=checks_of(state), held=held)


def _first_user_warning(state: InstanceState) -> str:
    """The instance stays Ready, because its first PocketIDUser could not be created otherwise."""
    remedy = "declare a PocketIDUser with spec.admin: true"
    if isinstance(state.probe, Version) and route_awaits_first_user(state):
        return f"the route waits until the server has a user, or its first visitor would become administrator: {remedy}"
    if state.has_users is False:
        return f"the server has no user, so anyone who reaches it can become its administrator: {remedy}"
    return ""


def _readiness(state: InstanceState, outcome: Outcome) -> Report:
    status: JsonObject = {"url": state.url or None, "inheritedNamespaces": list(state.inherited_namespaces)}
    if isinstance(state.probe, Version):
        status["version"] = state.probe.text

    deployed = state.deployed
    if isinstance(outcome, Waiting) and outcome.reason == BLOCKED:
        return _deletion_report(state, outcome, status)
    if isinstance(outcome, Waiting) and outcome.keep and (before := _ready_before(state)) is not None:
        return Report((before,), status, deployed.events if deployed is not None else ())

    if deployed is not None:
        return _deployed(state, deployed, outcome, status)
    if isinstance(outcome, Done) and state.instance.metadata.deletion_timestamp:
        return Report((conditions.false(READY, "Deleting", "deletion is under way"),), status)

    if isinstance(outcome, Done):
        message = f"using the existing server at {state.url}{_size_warning(state)}"
        events = [Event("Normal", "ServerAttached", message)]
        if state.issuer_warning:
            message += f"; {state.issuer_warning}"
            events.append(Event("Warning", "IssuerMismatch", state.issuer_warning))
        return Report((conditions.true(READY, "Ready", message),), status, tuple(events))

    emitted = Event("Warning", outcome.reason, outcome.message)
    return Report((conditions.false(READY, outcome.reason, outcome.message),), status, (emitted,))


def _ready_before(state: InstanceState) -> conditions.Condition | None:
    """Return the stored Ready condition if it is True for the current generation."""
    ready = current_ready(state.instance)
    return ready if ready is not None and ready.is_true else None


def _deletion_report(state: InstanceState, outcome: Waiting, status: JsonObject) -> Report:
    """Keep a healthy server Ready, so that its dependents can finish deleting."""
    emitted = (Event("Normal", BLOCKED, outcome.message),)
    reason = state.probe.message if isinstance(state.probe, ProbeFailure) else state.fault
    if reason:
        text = f"{outcome.message}; {reason}"
        return Report((conditions.false(READY, BLOCKED, text),), status, emitted)
    return Report((conditions.true(READY, BLOCKED, outcome.message),), status, emitted)


def _deployed(state: InstanceState, deployed: WorkloadState, outcome: Outcome, status: JsonObject) -> Report:
    status |= _children(state, deployed)
    if inherited := inherited_settings(state, deployed):
        status["inheritedSettings"] = list(inherited)

    if isinstance(outcome, Done) and (state.instance.metadata.deletion_timestamp or deployed.namespace_terminating):
        message = f"deleting the deployed objects{_retention_note(state)}"
        return Report((conditions.false(READY, "Deleting", message),), status)

    if isinstance(outcome, Done):
        assert isinstance(state.probe, Version)
        message = f"Pocket-ID {state.probe.text} runs at {state.url}{_size_warning(state)}"
        message += kept_image_note(state, deployed)
        events = (*deployed.events, *_upgraded(state, state.probe), Event("Normal", "ServerDeployed", message))

        # The instance stays Ready, or its dependents would stop applying changes, including removals of access.
        route = deployed.child("HTTPRoute", route_name(state.instance) or "")
        if route is not None and (warning := _route_warning(route)):
            message += f"; {warning}"
            if route.get("status"):  # a new route has no verdict yet
                events = (*events, Event("Warning", "HTTPRouteNotAccepted", warning))
        return Report((conditions.true(READY, "Ready", message),), status, events)

    emitted = (*deployed.events, *_upgraded(state, state.probe if isinstance(state.probe, Version) else None))
    if outcome.reason not in _QUIET:
        emitted = (*emitted, Event("Warning", outcome.reason, outcome.message))
    return Report((conditions.false(READY, outcome.reason, outcome.message),), status, emitted)


def _route_warning(route: JsonObject) -> str:
    for parent in route["spec"].get("parentRefs") or ():
        if problem := route_problem(route, parent.get("name", "")):
            return f'HTTPRoute "{route["metadata"]["name"]}" {problem}'
    return ""


def _size_warning(state: InstanceState) -> str:
    return f"; {state.size_warning}" if state.size_warning else ""


def _retention_note(state: InstanceState) -> str:
    keeps = state.instance.spec.deletion_policy == "Retain"
    return "; the volume and the encryption key stay in the namespace for an instance of the same name" if keeps else ""


def _children(state: InstanceState, deployed: WorkloadState) -> JsonObject:
    """Report child names. The encryption key's name is never cleared, so that a lost Secret is detected."""
    found: JsonObject = {}
    for field, suffix in (("staticApiKeySecretName", KEY_SUFFIX), ("encryptionKeySecretName", ENCRYPTION_KEY)):
        name = name_of(state.instance, suffix)
        if deployed.child("Secret", name) is not None:
            found[field] = name
    if state.tls_secret or state.instance.status.tls_secret_name:
        found["tlsSecretName"] = state.tls_secret

    routes = sorted(name for kind, name in deployed.live if kind == "HTTPRoute" and _is_ours(state, deployed, name))
    return found | {"routeName": routes[0] if routes else None}


def _is_ours(state: InstanceState, deployed: WorkloadState, name: str) -> bool:
    live = deployed.child("HTTPRoute", name)
    return live is not None and state.owns(live)


def _upgraded(state: InstanceState, lookup: Version | None) -> Iterator[Event]:
    before = state.instance.status.version
    if lookup is not None and before is not None and before != lookup.text:
        yield Event("Normal", "ServerUpgraded", f"Pocket-ID {lookup.text} replaced {before}")


def checks_of(state: InstanceState) -> tuple[Check, ...]:
    """Check that the server works, from the authenticated request that each reconcile sends."""
    probe = state.probe
    if probe is None:
        return _without_pod(state)
    if not isinstance(probe, ProbeFailure):
        if not probe.is_supported:
            message = f"Pocket-ID {probe.text} is not supported"
            return (Check(_SERVER, Result.UNTESTABLE, "UnsupportedVersion", message, state.url),)
        return (Check(_SERVER, Result.PASSED, "ServerResponds", "Pocket-ID accepts the API key", state.url),)
    if probe.failure is not FailureKind.UNREACHABLE:
        return (Check(_SERVER, Result.FAILED, probe.failure.value, probe.message, state.url),)

    # The first failure clears Ready, and the next poll confirms it.
    is_unconfirmed = any(item.type == READY and item.status == "True" for item in state.instance.status.conditions)
    is_rate_limited = probe.after > 0
    if is_unconfirmed or is_rate_limited:
        return (pending(_SERVER, state.url),)
    return (Check(_SERVER, Result.UNREACHABLE, probe.failure.value, probe.message, state.url),)


def _without_pod(state: InstanceState) -> tuple[Check, ...]:
    """The health checks of an instance that has no running pod. A pod that is only starting is no failure."""
    if state.deployed is None or not state.deployed.failure:
        return ()
    return (Check(_SERVER, Result.UNREACHABLE, "Unreachable", state.deployed.failure, state.url),)
