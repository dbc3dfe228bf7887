"""Keep a group's roles while an edit moves them from a group that a rule names to a new one that no rule names.

The backend creates every declared group, so only the rules can show that such a name is misspelt.
"""

from dataclasses import replace
from difflib import get_close_matches

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.holds import untested
from moorage.keystone.backend_settings.causes import SUSPECTED_TYPO
from moorage.keystone.delivery.records.accepted import accepted_backend, with_fields
from moorage.keystone.roles.backend_groups import mapped_names
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.federation import FederationGroup

from .state import FederationState


def with_mapped_groups(state: FederationState) -> FederationState:
    """Hold back a move of roles to a new group while the mapping rules name only the old group.

    The new group is not created, and the old one keeps only the moved roles. Other edits go ahead.
    """
    replaced = _replaced_groups(state)
    if not replaced or state.in_effect.spec.groups != state.declared.spec.groups:
        return state
    if not state.unless_forced(untested(_revision(state))):
        return state

    groups = _groups(state.declared)
    for name, old in replaced.items():
        remaining = groups.get(old.name)
        moved = (_roles(groups.pop(name)) & _roles(old)) - _roles(remaining)

        lists = {}
        for field in ("role_assignments", "extra_role_assignments"):
            kept = [role for role in getattr(old, field) or () if role in moved]
            lists[field] = (*(getattr(remaining, field, None) or ()), *kept) or None
        groups[old.name] = (remaining or old).model_copy(update=lists)

    return replace(state, in_effect=with_fields(state.in_effect, groups=tuple(groups.values())))


def roles_move_to_unmapped_group(state: FederationState) -> HeldChange | None:
    """Object to roles that move to a group that no mapping rule names.

    A group that a declared rule names is no typo. It only waits until that rule is in effect.
    """
    named = set(mapped_names(state.declared))
    typos = [f"{old.name!r} to {name!r}" for name, old in _replaced_groups(state).items() if name not in named]
    if not typos:
        return None

    message = (
        f"spec.groups moves roles from group {', '.join(typos)}, but the mapping rules name only the old group. Until"
        " the two agree, the old access remains. To end it now, remove the old group from the rules too"
    )
    return HeldChange(SUSPECTED_TYPO, _revision(state), message, ("spec.groups", "spec.mappings"))


def _replaced_groups(state: FederationState) -> dict[str, FederationGroup]:
    """Return the accepted groups whose members would lose roles, by the names of the groups that would get them."""
    accepted = accepted_backend(state.declared)
    if accepted is None:
        return {}

    before = _groups(accepted)
    after = _groups(state.declared)
    mapped = set(mapped_names(state.in_effect))

    replaced = {}
    for name in sorted(after.keys() - before.keys() - mapped):
        sources = [old for old in before if (_roles(before[old]) - _roles(after.get(old))) & _roles(after[name])]
        for closest in get_close_matches(name, sources, n=1, cutoff=0):
            if closest.casefold() in map(str.casefold, mapped):  # MySQL ignores the letter case
                replaced[name] = before[closest]

    return replaced


def _groups(backend: KeystoneIdentityBackend) -> dict[str, FederationGroup]:
    return {group.name: group for group in backend.spec.groups or ()}


def _roles(group: FederationGroup | None) -> set[object]:
    return {*(group.role_assignments or ()), *(group.extra_role_assignments or ())} if group else set()


def _revision(state: FederationState) -> str:
    return f"groups-{json_digest([group.to_wire() for group in _groups(state.declared).values()])[:8]}"
