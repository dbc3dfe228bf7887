"""Rules for RolesReady: the backends have applied the file's entries, and the roles that left it have ended."""

from collections.abc import Iterator
from typing import Final

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.keystone.roles.project_roles import REQUEST_FAILED

from .members import Standing, TrackedRole
from .services.decide import POLL, joined
from .state import ProjectState, RevokeRole

STILL_DECLARED: Final = "RoleStillDeclared"
_RETRY: Final = 300.0
"""Keystone binds to a directory for a revocation, so frequent attempts could lock the bind account."""


def role_step(state: ProjectState) -> RevokeRole | Waiting | None:
    untracked = state.roles_with(Standing.UNTRACKED)
    if untracked and state.found is not None and not state.revocation_error:
        return RevokeRole(untracked[0].role)
    return joined(tuple(_obstacles(state)))


def _obstacles(state: ProjectState) -> Iterator[Waiting]:
    if untracked := state.roles_with(Standing.UNTRACKED):
        roles = join_limited([item.role for item in untracked], 3)
        why = state.revocation_error or "the project is not available"
        yield Waiting(REQUEST_FAILED, f"{roles} has left this file, and cannot be revoked: {why}", after=_RETRY)

    if held := held_removal(state.roles_with(Standing.DECLARED_BY_BACKEND)):
        yield Waiting(STILL_DECLARED, held.message, after=POLL)

    yield from (report.obstacle for report in state.roles if report.obstacle)


def held_removal(remaining: list[TrackedRole]) -> HeldChange | None:
    """Report the roles that a backend still gives. A force accepts that they have moved there."""
    if not remaining:
        return None

    revision = f"moved-{json_digest([item.role for item in remaining])[:8]}"
    lines = join_limited([f"{item.role} in {item.line}" for item in remaining], 3)
    message = (
        f"the access has not ended, because a backend also declares {lines}. Remove it there too."
        " If this change is forced, the group keeps that role"
    )
    return HeldChange(STILL_DECLARED, revision, message)
