"""Decide the custom claims of a user or group.

A declared list is exact. Without one, only the claims that the spec declared before are removed, so that those of an
administrator stay. `status.managedClaimKeys` tells the two apart.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from moorage.core.outcome import Waiting
from moorage.pocketid.rest.claims import is_reserved
from moorage.pocketid.rest.models import Claim
from moorage.pocketid.rest.version import Feature
from moorage.pocketid.types.user import PocketIDUser
from moorage.pocketid.types.usergroup import PocketIDUserGroup

from .state import REFUSED_POLL, PatchStatus, SetClaims

if TYPE_CHECKING:
    from moorage.pocketid.user.state import UserState
    from moorage.pocketid.usergroup.state import GroupState

MANAGED_CLAIMS: Final = "managedClaimKeys"
type ClaimOwner = PocketIDUser | PocketIDUserGroup


def desired_claims(resource: ClaimOwner, present: Iterable[Claim]) -> tuple[Claim, ...]:
    declared = resource.spec.custom_claims
    if declared is not None:
        return tuple(Claim(item.key, item.value) for item in declared)

    recorded = _recorded_keys(resource)
    return tuple(item for item in present if item.key not in recorded)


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


def sorted_claims(claims: Iterable[Claim]) -> tuple[Claim, ...]:
    return tuple(sorted(claims, key=lambda item: item.key))


def record_new_claims(resource: ClaimOwner) -> PatchStatus | None:
    """Record keys before their claims are written, so that a crash leaves no claim that looks like a manual one."""
    recorded = _recorded_keys(resource)
    keys = recorded | _declared_keys(resource)
    if keys == recorded:
        return None
    return PatchStatus(((MANAGED_CLAIMS, sorted(keys)),), "claims that are set next")


def managed_claim_keys(resource: ClaimOwner, present: Iterable[Claim], *, expects_late_request: bool) -> list[str]:
    """Build `status.managedClaimKeys`. A key that is no longer declared stays until its claim is gone for good."""
    recorded = _recorded_keys(resource)
    if expects_late_request:
        return sorted(recorded)

    in_use = _declared_keys(resource) | {item.key for item in present}
    return sorted(recorded & in_use)


def _declared_keys(resource: ClaimOwner) -> set[str]:
    return {item.key for item in resource.spec.custom_claims or ()}


def _recorded_keys(resource: ClaimOwner) -> set[str]:
    return set(resource.status.managed_claim_keys or ())
