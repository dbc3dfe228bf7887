"""Rules for RolesReady: the backends have applied the file's entries, and the roles that left it have ended."""

from collections.abc import Iterator
from typing import Final

from moorage.core.listing import join_limited
from moorage.core.outcome import Waiting
from moorage.keystone.roles.project_roles import REQUEST_FAILED

from .holds import STILL_DECLARED, backend_declares_removed_role
from .members import Standing
from .services.decide import POLL, joined
from .state import ProjectState, RevokeRole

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

    if held := backend_declares_removed_role(state):
        yield Waiting(STILL_DECLARED, held.message, after=POLL)

    yield from (report.obstacle for report in state.roles if report.obstacle)
