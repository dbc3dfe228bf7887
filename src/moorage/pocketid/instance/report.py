"""What a person reads about an instance: Ready, its address and version, events.

Enters: a snapshot and what the pass came to. Leaves: a Report. Pure.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from moorage.core import conditions
from moorage.core.meta import JsonObject
from moorage.core.outcome import Done, Outcome, Waiting
from moorage.pocketid.lifecycle.state import BLOCKED
from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import KEY_SUFFIX
from moorage.pocketid.types.references import READY
from moorage.runtime.spec import Event, Report

from .state import Deployed, InstanceState, Unknown
from .workload.children import ENCRYPTION_KEY, name_of
from .workload.takeover import inherited_settings

REASONS: Final = {
    READY: (
        "Ready", "Progressing", "Unreachable", "APIClientError", "NotAdministrator", "UnsupportedVersion", "SecretNotFound", "EncryptionKeyInvalid",
        "EncryptionKeyLost", "EncryptionKeyChanged", "VolumeClaimNotFound", "VolumeFixed", "ImageNotSet", "DowngradeRefused",
        "TemplateInvalid", "ForeignObject", "WriteRefused", "DeploymentUnavailable", "RouteUnavailable", "DeletionBlocked", "Deleting",
        "TakeoverBlocked", "LDAPIdentifierMissing",
    )
}  # fmt: skip
"""Every reason by condition type, for the reference."""
_QUIET: Final = frozenset({"Progressing"})
"""Reasons that make no event: the state passes by itself."""
EVENTS: Final = (
    "ServerAttached", "ServerDeployed", "ServerUpgraded", "EncryptionKeyHeld", "APIKeyReplaced", "TooManySteps", "ObjectsLeft",
    *(reason for reason in REASONS[READY] if reason not in (*_QUIET, "Ready", "Deleting")),
)  # fmt: skip
"""Every event reason, for the reference."""


def report(state: InstanceState, outcome: Outcome) -> Report:
    """The condition, status fields and events of one pass."""
    status = {"url": state.url or None}
    if isinstance(state.look, Version):
        status["version"] = state.look.text
    here = state.deployed
    if isinstance(outcome, Waiting) and outcome.reason == BLOCKED:
        return _leaving(state, outcome, status)
    if isinstance(outcome, Waiting) and outcome.keep and (before := _ready_before(state)) is not None:
        return Report((before,), status, here.notes if here is not None else ())
    if here is not None:
        return _deployed(state, here, outcome, status)
    if isinstance(outcome, Done) and state.instance.metadata.deletion_timestamp:
        return Report((conditions.false(READY, "Deleting", "deletion is under way"),), status)
    if isinstance(outcome, Done):
        said = f"the running server at {state.url} is used{_crowd(state)}"
        return Report((conditions.true(READY, "Ready", said),), status, (Event("Normal", "ServerAttached", said),))
    told = Event("Warning", outcome.reason, outcome.message)
    return Report((conditions.false(READY, outcome.reason, outcome.message),), status, (told,))


def _ready_before(state: InstanceState) -> conditions.Condition | None:
    """Ready, if it is True, and of this very declaration."""
    status = state.instance.status
    ready = conditions.find(conditions.from_wire(item.to_wire() for item in status.conditions), READY)
    current = status.observed_generation == state.instance.metadata.generation
    return ready if current and ready is not None and ready.is_true else None


def _leaving(state: InstanceState, outcome: Waiting, status: JsonObject) -> Report:
    """The server is as well as it was while deletion waits: others delete what they have there."""
    told = (Event("Normal", BLOCKED, outcome.message),)
    why = state.look.message if isinstance(state.look, Unknown) else state.fault
    if why:
        text = f"{outcome.message}; {why}"
        return Report((conditions.false(READY, BLOCKED, text),), status, told)
    return Report((conditions.true(READY, BLOCKED, outcome.message),), status, told)


def _deployed(state: InstanceState, here: Deployed, outcome: Outcome, status: JsonObject) -> Report:
    """A deployed server. What of it is there stands in the status even while it does not run."""
    status |= _children(state, here)
    if inherited := inherited_settings(state, here):
        status["inheritedSettings"] = list(inherited)
    if isinstance(outcome, Done) and (state.instance.metadata.deletion_timestamp or here.namespace_ends):
        said = f"what was deployed is deleted{_left(state)}"
        return Report((conditions.false(READY, "Deleting", said),), status)
    if isinstance(outcome, Done):
        assert isinstance(state.look, Version)
        said = f"Pocket-ID {state.look.text} runs at {state.url}{_crowd(state)}"
        events = (*here.notes, *_upgraded(state, state.look), Event("Normal", "ServerDeployed", said))
        return Report((conditions.true(READY, "Ready", said),), status, events)
    told = (*here.notes, *_upgraded(state, state.look if isinstance(state.look, Version) else None))
    if outcome.reason not in _QUIET:
        told = (*told, Event("Warning", outcome.reason, outcome.message))
    return Report((conditions.false(READY, outcome.reason, outcome.message),), status, told)


def _crowd(state: InstanceState) -> str:
    return f"; {state.crowd}" if state.crowd else ""


def _left(state: InstanceState) -> str:
    keeps = state.instance.spec.deletion_policy == "Retain"
    return "; the volume and the encryption key stay in the namespace for an instance of the same name" if keeps else ""


def _children(state: InstanceState, here: Deployed) -> JsonObject:
    """Names of what other rooms and people look for. That a key was held once is remembered when its Secret is gone."""
    found: JsonObject = {}
    for field, suffix in (("staticApiKeySecretName", KEY_SUFFIX), ("encryptionKeySecretName", ENCRYPTION_KEY)):
        name = name_of(state.instance, suffix)
        if here.child("Secret", name) is not None:
            found[field] = name
    routes = sorted(name for kind, name in here.live if kind == "HTTPRoute" and _is_ours(state, here, name))
    return found | {"routeName": routes[0] if routes else None}


def _is_ours(state: InstanceState, here: Deployed, name: str) -> bool:
    live = here.child("HTTPRoute", name)
    return live is not None and state.owns(live)


def _upgraded(state: InstanceState, look: Version | None) -> Iterator[Event]:
    before = state.instance.status.version
    if look is not None and before is not None and before != look.text:
        yield Event("Normal", "ServerUpgraded", f"Pocket-ID {look.text} runs in the place of {before}")
