"""Choose the next step for an ExternalKeystone."""

from typing import Final

from moorage.core.outcome import Done, Outcome, Waiting
from moorage.runtime.children import Create, Ensure
from moorage.runtime.spec import Finalized

from .state import ExternalState

CHECK_INTERVAL: Final = 60.0
RETRY_INTERVAL: Final = 15.0
_SHOWN: Final = 5


def decide(state: ExternalState) -> Ensure | Create | Outcome | Finalized:
    terminating = bool(state.keystone.metadata.deletion_timestamp)
    if terminating and not state.generations and not state.projects:
        return Finalized()
    if state.writes:
        return state.writes[0]
    if terminating:
        # Without this resource, the backends could not remove their settings and providers from the cloud.
        kinds = "backends" if state.generations else "projects"
        names = ", ".join(sorted(state.generations or state.projects)[:_SHOWN])
        return Waiting("Deleting", f"waiting until its {kinds} are deleted: {names}", after=RETRY_INTERVAL)
    if not state.api.is_true:
        return Waiting(state.api.reason, state.api.message, after=RETRY_INTERVAL)
    if state.refusal is not None:
        return Waiting(state.refusal.reason, state.refusal.message, after=RETRY_INTERVAL)
    return Done(after=CHECK_INTERVAL)
