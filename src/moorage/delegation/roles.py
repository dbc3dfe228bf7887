"""Role arithmetic. Every path that issues or validates a token computes its roles here."""

import re
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from .errors import ApiError, invalid_request
from .identity.models import ImpliedRoles, Roles
from .models import PRIVILEGED_ROLES, RoleReference

LABEL_PREFIX: Final = "actor:"
"""Starts the ID and the name of a label, which names the actor among a token's roles and confers nothing."""
_API_SCOPE: Final = "openstack:api"
"""The scope that clients of keystone-rs send. It narrows nothing."""


class Ceiling(NamedTuple):
    """The roles that a grantee may hold: those that are listed, or without a list all but the privileged ones."""

    role_ids: Collection[str] = ()
    unlimited: bool = False

    def allows(self, role_id: str, role_name: str) -> bool:
        if self.role_ids:
            return role_id in self.role_ids
        return self.unlimited or role_name.lower() not in PRIVILEGED_ROLES


NO_CEILING: Final = Ceiling(unlimited=True)


def expand(role_ids: Iterable[str], implied: ImpliedRoles) -> set[str]:
    """Add the roles that these imply, transitively."""
    found = set(role_ids)
    pending = list(found)
    while pending:
        added = implied.get(pending.pop(), frozenset()) - found
        found |= added
        pending += added
    return found


def effective_roles(delegated: Collection[str], live: Roles, ceiling: Ceiling = NO_CEILING) -> Roles:
    """Intersect the delegated role IDs with the live roles and the grantee's ceiling."""
    return {id: name for id, name in live.items() if id in delegated and ceiling.allows(id, name)}


def imitates_label(role_name: str) -> bool:
    """Whether a role's name has the prefix of an actor label. Policies compare role names in any case."""
    return role_name.lower().startswith(LABEL_PREFIX)


def without_imitations(roles: Roles) -> Roles:
    """Drop the Keystone roles that a policy would take for labels."""
    return {id: name for id, name in roles.items() if not imitates_label(name)}


def to_scope(names: Iterable[str]) -> str:
    """Join role names. A space within one becomes %20, or the role "read admin" would be read as two."""
    return " ".join(re.sub(r"%(?=2[05])", "%25", name).replace(" ", "%20") for name in names)


def narrow_roles(roles: Roles, scope: str, role_ids: Collection[str] = ()) -> Roles:
    """Keep the roles that both an OAuth `scope` and `role_ids` name. An empty one names all of them."""
    if not roles.keys() >= set(role_ids):
        raise ApiError(400, "invalid_scope", f"roles: choose from the IDs {' '.join(sorted(roles))}")
    if role_ids:
        roles = {id: name for id, name in roles.items() if id in role_ids}

    available = {to_scope([name]): name for name in roles.values()}
    words = set(scope.split(" ")) if scope else set()
    if _API_SCOPE not in available:
        words.discard(_API_SCOPE)

    words = words or set(available)
    if not words <= available.keys():
        raise ApiError(400, "invalid_scope", f"scope: choose from {' '.join(sorted(available))}")
    names = {available[word] for word in words}
    if any("," in name or name != name.strip() or not name.isprintable() for name in names):
        # Services receive roles as one comma-separated header, in which "a,admin" would become admin.
        raise ApiError(
            400, "invalid_scope", "scope: a role name has a comma, control character or outer space; leave it out"
        )
    return {id: name for id, name in roles.items() if name in names}


def resolve_role(reference: RoleReference, roles: Roles, field: str) -> str | None:
    """Return the ID of the referenced role, or None if it is not among `roles`."""
    if reference.id:
        return reference.id if reference.id in roles else None
    candidates = sorted(id for id, name in roles.items() if name == reference.name)
    if len(candidates) > 1:
        raise invalid_request(f"{field}: {reference.name!r} is ambiguous; use one of the IDs {', '.join(candidates)}")
    return candidates[0] if candidates else None
