"""What a namespace that only uses an instance may not make of a user: an administrator, or itself out of a person who exists.

Enters: a snapshot. Leaves: why it may not, or nothing. Pure. An administrator's API key opens every client and every user of the server,
and who sets a person's mail address receives that person's login codes: whoever may write PocketIDUsers in an admitted namespace would be
administrator otherwise. A user that we made is known by its id, which nobody else can have.
"""

from __future__ import annotations

from moorage.pocketid.tenancy.authorization import birthmark, not_trusted, taken_back

from .state import UserState


def overreach(state: UserState) -> str:
    """Why the namespace of this user may not have it as declared; "" when it may."""
    there = state.found
    if state.resource.spec.admin:
        return not_trusted(state, "spec.admin makes an administrator")
    if there is not None and there.is_admin:
        return not_trusted(state, f"user {there.username!r} is an administrator")
    if there is not None and there.id != state.known and not is_made_here(state):
        return not_trusted(
            state, f"user {there.username!r} exists already, and would be taken over", taken_back("userID")
        )
    return ""


def is_made_here(state: UserState) -> bool:
    """Whether the user that was found can only be ours, whatever the status remembers; a declared id may be anybody's, a birthmark may not."""
    user = state.found
    if user is None:
        return False
    drawn = state.resource.spec.user_id is None and user.id == state.wanted_id
    return drawn or user.display_name == birthmark(state)
