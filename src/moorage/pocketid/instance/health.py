"""Check that an instance's server works, from the authenticated request that each reconcile sends."""

from typing import Final

from moorage.core.health import Check, Result, pending
from moorage.pocketid.types.references import READY

from .state import FailureKind, InstanceState, ProbeFailure

_SERVER: Final = "Server"


def checks_of(state: InstanceState) -> tuple[Check, ...]:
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
