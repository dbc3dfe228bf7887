"""List the reasons for which the edit or deletion of a CinderBackend is held back."""

from typing import Final

from moorage.cinder.workload.storage_check import STRANDS_DATA
from moorage.core import holds
from moorage.core.edits import HeldChange

from .render import describe_faults, omitted_limits
from .state import BackendState
from .storage import deletion_hold, missing_key, storage_hold

WAITING_FOR_MOVES: Final = "WaitingForMoves"


def volumes_left(state: BackendState) -> HeldChange | None:
    hold = deletion_hold(state)
    return hold.change if hold else None


def stranded_volumes(state: BackendState) -> HeldChange | None:
    held = _rejected_storage(state)
    return held if held and held.cause == STRANDS_DATA else None


def failed_storage_test(state: BackendState) -> HeldChange | None:
    held = _rejected_storage(state)
    return held if held and held.cause != STRANDS_DATA else None


def running_moves(state: BackendState) -> HeldChange | None:
    wait = state.move_wait
    if wait is None:
        return None

    message = (
        "the change restarts the service, so it waits for the volumes that are moving from or to this backend, at most"
        f" until {wait.deadline:%Y-%m-%d %H:%M:%S} UTC (the Cinder's spec.volume.moveWaitSeconds). An earlier"
        " restart interrupts them"
    )
    return HeldChange(WAITING_FOR_MOVES, wait.revision, message)


def unreadable_options(state: BackendState) -> HeldChange | None:
    if not state.option_faults:
        return None

    message = f"the service keeps the previous value of {describe_faults(state.option_faults)}"
    return HeldChange("ConfigError", "", message, tuple(state.option_faults))


def lost_limits(state: BackendState) -> HeldChange | None:
    return omitted_limits(state.backend, state.mounted_files or {}).held("The volume service")


CHECKS: Final[holds.Checks[BackendState]] = (
    volumes_left,  # first, because the edits of a deleted backend matter least
    # These keep all of the backend's settings.
    missing_key,
    stranded_volumes,
    failed_storage_test,
    running_moves,  # only settings that may be rolled out need a restart
    # These keep single options, and the rest of the edit is rolled out.
    unreadable_options,
    lost_limits,
)


def held_change(state: BackendState, *, is_projected: bool) -> HeldChange | None:
    """Return the objections for the status. A backend that is not projected has no settings to keep."""
    checks = CHECKS if is_projected else (volumes_left,)
    return holds.held_change(checks, state, state.backend.metadata.annotations)


def _rejected_storage(state: BackendState) -> HeldChange | None:
    hold = storage_hold(state) if state.storage_change else None
    return hold.change if hold else None
