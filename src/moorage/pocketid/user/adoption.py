"""Keep the first adoption of an existing user from enabling them or dropping their claims by omission."""

from __future__ import annotations

from moorage.pocketid.types.references import ALLOW_WEAKER

from .authorization import is_made_here
from .state import UserState


def weakened_settings(state: UserState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    user, resource = state.found, state.resource
    # pocket-id-operator records the user ID but not the instance.
    first_adoption = state.had is None or resource.status.instance is None
    if user is None or not first_adoption or state.born or is_made_here(state):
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
