"""Check whether a resource may manage or adopt a user.

Untrusted namespaces cannot create administrators or adopt users. An administrator's API key controls the server, and
whoever sets a user's email address receives their login codes.
"""

from moorage.pocketid.rest.models import User
from moorage.pocketid.tenancy.authorization import adoption_remedies, deny_if_untrusted, ownership_marker
from moorage.pocketid.types.references import ALLOW_WEAKER
from moorage.pocketid.types.user import ADOPT

from .state import UserState


def denial_reason(state: UserState) -> str:
    """Explain why the namespace may not manage the user. Empty if it may."""
    existing = state.found
    if state.resource.spec.admin:
        return deny_if_untrusted(state, "spec.admin creates an administrator")
    if existing is not None and existing.is_admin:
        return deny_if_untrusted(state, f"user {existing.username!r} is an administrator")
    if existing is not None and existing.id != state.known_id and not was_created_here(state):
        return deny_if_untrusted(
            state, f"user {existing.username!r} already exists and would be taken over", adoption_remedies("userID")
        )
    return ""


def was_created_here(state: UserState) -> bool:
    """Whether the user has the derived ID, the ownership marker or a deletion's mark. A declared ID proves nothing."""
    user = state.found
    if user is None:
        return False
    derived = state.resource.spec.user_id is None and user.id == state.desired_id
    return derived or user.display_name == ownership_marker(state) or state.own_mark is not None


def is_namesake(state: UserState, user: User) -> bool:
    """Whether the user only shares a username or email address with a resource that has not asked to adopt them."""
    resource = state.resource
    if was_created_here(state):
        return False
    is_named_by_id = user.id in (resource.spec.user_id, resource.status.user_id)
    return not is_named_by_id and resource.metadata.annotations.get(ADOPT) != "true"


def weakened_settings(state: UserState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    user = state.found
    resource = state.resource
    # pocket-id-operator records the user ID but not the instance.
    first_adoption = state.owned is None or resource.status.instance is None
    if user is None or not first_adoption or state.created or was_created_here(state):
        return []
    if (resource.metadata.annotations or {}).get(ALLOW_WEAKER) == "true":
        return []

    settings = [item.keeping_line for item in state.restrictions]
    if user.is_admin and not resource.spec.admin and not user.ldap_id:
        settings.append("spec.admin: true")
    return settings
