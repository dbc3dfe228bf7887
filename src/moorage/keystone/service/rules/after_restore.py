"""Start a restored Keystone's pods only with its backends' current settings.

The backup's files may admit a user who has been excluded since. A cluster's restore therefore leaves the Deployment
without pods, and they start once each directory's edit has passed its test or is held.
"""

from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.core.pause import PAUSED, is_stopped_by_restore
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import DEPLOYMENT
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied


def edits_are_judged(state: KeystoneState) -> Satisfied | Waiting:
    if not is_stopped_by_restore(state.child(DEPLOYMENT, state.name)):
        return NOT_APPLICABLE

    names = [item.name for item in state.inputs.backends if item.mounted and not _is_judged(item)]
    if not names:
        return NOT_APPLICABLE

    message = f"the restored pods start once the settings of {join_limited(names, 3)} have been tested"
    return Waiting("WaitingForDeployment", message, after=10)


def _is_judged(item: AttachedBackend) -> bool:
    if item.terminating or item.recovered:
        return True

    status = item.backend.status
    ready = next((one for one in status.conditions if one.type == "Ready"), None)
    if ready is None or ready.reason == PAUSED or status.observed_generation != item.backend.metadata.generation:
        return False  # its status is still the backup's

    is_approved = status.approved is not None and status.approved.revision is not None
    return is_approved or status.held_change is not None
