"""Plan the writes that give a user or group its custom claims."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from moorage.core.outcome import Waiting
from moorage.pocketid.rest.claims import is_reserved
from moorage.pocketid.rest.models import Claim
from moorage.pocketid.rest.version import Feature

from .managed_claims import record_new_claims
from .state import REFUSED_POLL, PatchStatus, SetClaims

if TYPE_CHECKING:
    from moorage.pocketid.user.state import UserState
    from moorage.pocketid.usergroup.state import GroupState


def claims_are_exact(state: UserState | GroupState) -> PatchStatus | SetClaims | None:
    if state.found is None:
        return None
    if record := record_new_claims(state.resource):
        return record

    return set_claims(state, state.claims)


def remove_undeclared_claims(state: UserState | GroupState) -> SetClaims | None:
    """Apply only the removals: no claim is added, and none gets another value."""
    assert state.found is not None
    keys = {item.key for item in state.claims}
    remaining = tuple(item for item in state.found.claims if item.key in keys)
    return set_claims(state, remaining)


def set_claims(state: UserState | GroupState, desired: Sequence[Claim]) -> SetClaims | None:
    """Plan a write without the reserved claims, which would block every other change.

    One that the server has from before an upgrade causes no write, but cannot be part of one.
    """
    assert state.found is not None
    present = set(state.found.claims)
    accepted = tuple(item for item in desired if not _is_refused(state, item))
    is_current = present == {*accepted, *present.intersection(desired)}
    return None if is_current else SetClaims(state.found.id, accepted)


def claims_are_accepted(state: UserState | GroupState) -> Waiting | None:
    present = state.found.claims if state.found else ()
    refused = [item.key for item in state.claims if _is_refused(state, item) and item not in present]
    if not refused:
        return None
    message = f"spec.customClaims: Pocket-ID reserves {', '.join(refused)}; remove or rename each. The others are set"
    return Waiting("ReconcileError", message, after=REFUSED_POLL)


def _is_refused(state: UserState | GroupState, claim: Claim) -> bool:
    return is_reserved(claim.key, strictly=Feature.STRICT_CLAIMS not in state.lacks)
