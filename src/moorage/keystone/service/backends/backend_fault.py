"""Tell a Keystone that waits for a broken backend from one whose backends are still starting.

A GitOps health check sees one object at a time, so the Keystone's own status must have the difference.
"""

from collections.abc import Iterator
from typing import Final

from moorage.core.health import Verdict
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.service import MAX_CAUSE_LENGTH

LASTING_REASONS: Final = ("ChangeHeldBack", "DefaultDomainRefused", "DomainAlreadyExists", "DomainHasUsers")
"""The reasons that keep a backend from being projected until a user acts."""


def backend_fault(state: KeystoneState) -> str | None:
    return next((fault[:MAX_CAUSE_LENGTH] for fault in _faults(state)), None)


def _faults(state: KeystoneState) -> Iterator[str]:
    for problem in state.inputs.unparseable:
        yield f"a backend cannot be parsed: {problem}"

    awaited = {excluded.name for excluded in state.desired.excluded}
    for item in sorted(state.inputs.backends, key=lambda item: item.name):
        if item.name in awaited and (reason := _lasting_reason(item.backend)):
            yield f"backend {item.name} reports {reason}"


def _lasting_reason(backend: KeystoneIdentityBackend) -> str | None:
    status = backend.status
    if status.observed_generation != backend.metadata.generation:
        return None  # the edit may be the fix

    if status.health and status.health.verdict == Verdict.FAILING.value:
        return status.health.reason
    if status.held_change and status.held_change.revision:
        return status.held_change.cause

    reasons = (item.reason for item in status.conditions if item.status == "False")
    return next((reason for reason in reasons if reason in LASTING_REASONS), None)
