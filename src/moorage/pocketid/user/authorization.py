"""What a namespace that only uses an instance may not make of a user: an administrator, or itself out of a person who exists.

Enters: a snapshot. Leaves: why it may not, or nothing. Pure. An administrator's API key opens every client and every user of the server,
and who sets a person's mail address receives that person's login codes: whoever may write PocketIDUsers in an admitted namespace would be
administrator otherwise. A user that we made is known by its id, which nobody else can have.
"""

from __future__ import annotations

from moorage.pocketid.tenancy.authorization import adoption_remedies, deny_if_untrusted, ownership_marker
from moorage.pocketid.types.references import ALLOW_WEAKER

from .state import UserState


def denial_reason(state: UserState) -> str:
    """Why the namespace of this user may not have it as declared; "" when it may."""
    there = state.found
    if state.resource.spec.admin:
        return deny_if_untrusted(state, "spec.admin creates an administrator")
    if there is not None and there.is_admin:
        return deny_if_untrusted(state, f"user {there.username!r} is an administrator")
    if there is not None and there.id != state.known_id and not was_created_here(state):
        return deny_if_untrusted(
            state, f"user {there.username!r} already exists and would be taken over", adoption_remedies("userID")
        )
    return ""


def was_created_here(state: UserState) -> bool:
    """Whether the user that was found can only be ours, whatever the status remembers; a declared id may be anybody's, a birthmark may not."""
    user = state.found
    if user is None:
        return False
    derived = state.resource.spec.user_id is None and user.id == state.desired_id
    return derived or user.display_name == ownership_marker(state)


def weakened_settings(state: UserState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    user, resource = state.found, state.resource
    # pocket-id-operator records the user ID but not the instance.
    first_adoption = state.owned is None or resource.status.instance is None
    if user is None or not first_adoption or state.created or was_created_here(state):
        return []
    if (resource.metadata.annotations or {}).get(ALLOW_WEAKER) == "true":
        return []
    settings = []
    # The API server fills in defaults, so `disabled: false` counts as omitted. Directory users are never enabled here.
    if user.disabled and not resource.spec.disabled and not user.ldap_id:
        settings.append("spec.disabled: true")
    if user.claims and resource.spec.custom_claims is None:
        settings.append("spec.customClaims: the claims set now")
    return settings
