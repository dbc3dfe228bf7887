"""Work out which custom claims a user or group should have.

A declared list is exact. Without one, only the claims that the spec declared before are removed, so that those of an
administrator stay. `status.managedClaimKeys` tells the two apart.
"""

from collections.abc import Iterable
from typing import Final

from moorage.pocketid.rest.models import Claim
from moorage.pocketid.types.user import PocketIDUser
from moorage.pocketid.types.usergroup import PocketIDUserGroup

from .state import PatchStatus

MANAGED_CLAIMS: Final = "managedClaimKeys"
type ClaimOwner = PocketIDUser | PocketIDUserGroup


def desired_claims(resource: ClaimOwner, present: Iterable[Claim]) -> tuple[Claim, ...]:
    declared = resource.spec.custom_claims
    if declared is not None:
        return tuple(Claim(item.key, item.value) for item in declared)

    recorded = _recorded_keys(resource)
    return tuple(item for item in present if item.key not in recorded)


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
