"""Why a backend's change is held back, and the outcome that reports it."""

from dataclasses import dataclass, field
from typing import Final

from moorage.core.edits import CHANGE_HELD_BACK, HeldChange, combined
from moorage.core.outcome import Waiting
from moorage.keystone.types.backend import KeystoneIdentityBackend

UNSAFE_EDIT: Final = "UnsafeEdit"
UNREADABLE_OPTION: Final = "UnreadableOption"
EDITS: Final = (UNSAFE_EDIT, UNREADABLE_OPTION)
"""The spec alone shows that it must not be served."""

ID_CHANGE_FORCED: Final = "IDChangeForced"
"""The health reason after a forced change of user IDs, until the user confirms the repair."""

INPUT_PENDING: Final = "InputPending"
UNUSABLE_SETTINGS: Final = "UnusableSettings"
PROVIDER_REJECTS: Final = "ProviderRejects"
TEST_INCONCLUSIVE: Final = "TestInconclusive"
"""The test is repeated. It may never end, so the change is shown and can be forced."""
FAULTS: Final = (INPUT_PENDING, UNUSABLE_SETTINGS, PROVIDER_REJECTS, TEST_INCONCLUSIVE)
"""The declared settings yield no files that can be served."""
PROVIDER_GATE: Final = "ProviderGate"
"""The reason of the fault that stands for `RenderInputs.held`."""

DIRECTORY_PENDING: Final = "DirectoryPending"
DIRECTORY_REJECTS: Final = "DirectoryRejects"
FIRST_BIND_REFUSED: Final = "FirstBindRefused"
DIRECTORY: Final = (DIRECTORY_PENDING, DIRECTORY_REJECTS, FIRST_BIND_REFUSED)
"""The directory probe has not cleared the declared settings."""

# Rules find these two, because they depend on the steps that a reconcile has taken.
ADOPTION_DIFFERS: Final = "AdoptionDiffers"
TRIAL_FAILED: Final = "TrialFailed"

REMOVAL_REJECTED: Final = "RemovalRejected"
"""A part of a held LDAP edit that only removes access has failed its own test."""

EXCLUDES_ACCOUNTS: Final = "ExcludesAccounts"
"""Only the reading of the directory's flag for disabled accounts is held back."""
REMOVES_ASSIGNMENTS: Final = "RemovesAssignments"
"""Only the mapping's schema version is held back."""
REVOKES_ROLES: Final = "RevokesRoles"
"""Only roleOwnership All is held back."""

SUSPECTED_TYPO: Final = "SuspectedTypo"
"""Only the removal of a role assignment is held back."""
MAPPING_REJECTED: Final = "MappingRejected"
"""Only the mapping rules that name a missing object are held back."""
TYPOS: Final = (SUSPECTED_TYPO, MAPPING_REJECTED)

PENDING: Final = (INPUT_PENDING, DIRECTORY_PENDING)
"""These end without user action, so `status.heldChange` leaves them out."""


@dataclass(frozen=True, slots=True)
class Holding(Waiting):
    """A rule's outcome that also fills `status.heldChange`."""

    change: HeldChange = field(kw_only=True)


def stored_hold(backend: KeystoneIdentityBackend, cause: str) -> HeldChange | None:
    stored = backend.status.held_change
    objections = stored.each if stored else ()
    return next((item.to_change() for item in objections if item.cause == cause), None)


def with_objection(held: HeldChange | None, further: HeldChange | None) -> HeldChange | None:
    """Combine two holds into one.

    A test that is still running is not an objection, so its hold is returned only if there is no objection.
    """
    objections = (item for item in (held, further) if item and item.cause not in PENDING)
    return combined(objections) or held or further


def outcome_of(change: HeldChange | None, *, after: float) -> Waiting | None:
    if change is None:
        return None
    if change.cause in PENDING:
        return Waiting("WaitingForProjection", change.message, after=after)

    # The reason ChangeHeldBack ranks a backend as served, and a first file has no predecessor.
    reason = "WaitingForProjection" if change.cause == FIRST_BIND_REFUSED else CHANGE_HELD_BACK
    return Holding(reason, change.message, after=after, change=change)
