"""Keep a working role assignment while its replacement names a group, role or project that does not exist."""

from difflib import SequenceMatcher, get_close_matches
from typing import TYPE_CHECKING, Final

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange, is_forced
from moorage.core.listing import join_limited
from moorage.keystone.backend.delivery.accepted import accepted_backend
from moorage.keystone.backend.reconcile.role_state import Entry
from moorage.keystone.backend.settings.assignments import Assignment, assignments_of, differences
from moorage.keystone.backend.settings.causes import SUSPECTED_TYPO

from .ownership import claims_all_roles
from .record import retained, undeclared, unresolved_assignments

if TYPE_CHECKING:
    from moorage.keystone.backend.reconcile.state import BackendState


_SHOWN: Final = 3


def held_removals(state: BackendState) -> dict[Assignment, Entry]:
    """Return the recorded assignment that stays, for each declared one that cannot replace it."""
    removed = _removed(state)
    if not removed:
        return {}

    held = {item: entry for item, entry in replacements(state).items() if state.names_missing_object(item)}

    stored = _stored_pairs(state)
    by_key = {_key(entry.key): entry for entry in removed}
    for assignment in unresolved_assignments(state):
        if entry := by_key.get(stored.get(_key(assignment.names), "")):
            held[assignment] = entry

    return {} if is_forced(state.declared.metadata.annotations, _revision(held)) else held


def suspected_typo(state: BackendState) -> HeldChange | None:
    held = held_removals(state)
    if not held:
        return None

    revision = _revision(held)
    new_names = list(dict.fromkeys(_new_name(assignment, entry) for assignment, entry in held.items()))
    kept = list(dict.fromkeys(held.values()))
    message = (
        f"Keystone finds no match for the entry with {join_limited(new_names, _SHOWN)}. Until you correct or remove"
        f" it, the old access remains: {join_limited(kept, _SHOWN)}"
    )
    return HeldChange(SUSPECTED_TYPO, revision, message, ("spec.groups",), _pairs(held), rejects=revision)


def replacements(state: BackendState) -> dict[Assignment, Entry]:
    """Pair new assignments with the removed ones that they resemble. An earlier edit's entry delays no removal."""
    removed = _removed(state)
    accepted = accepted_backend(state.in_effect) if removed else None
    if accepted is None:
        return {}

    earlier = set(assignments_of(accepted.spec))
    added = [item for item in state.assignments if item not in earlier]

    replaced = {}
    for assignment in added:
        if assignment in state.roles.resolved:
            continue

        # Another added assignment may be the real replacement, as in a demotion.
        entry = _closest(assignment.names, removed)
        if entry is not None and _closest(entry.names, added) == assignment:
            replaced[assignment] = entry

    return replaced


def _new_name(assignment: Assignment, replaced: Entry) -> str:
    group, role, place = assignment.names
    old_group, old_role, _ = replaced.names

    if group != old_group:
        return f"group {assignment.group!r}"
    if role != old_role:
        return f"role {role!r}"
    return f"{place} of domain {assignment.project.domain!r}" if assignment.project else place


def _removed(state: BackendState) -> list[Entry]:
    entries = undeclared(state) + (retained(state) if claims_all_roles(state) else [])
    return [entry for entry in entries if entry.group_id]


def _closest[Named: (Assignment, Entry)](names: tuple[str, str, str], candidates: list[Named]) -> Named | None:
    """Return the most similar of the candidates that differ in only one name.

    Groups often have the same role, so another group is a candidate only if its name is alike.
    """

    def may_be_meant(item: Named) -> bool:
        return differences(item.names, names) == 1 and bool(get_close_matches(names[0], [item.names[0]]))

    def similarity(item: Named) -> float:
        return SequenceMatcher(None, " ".join(item.names), " ".join(names)).ratio()

    return max(filter(may_be_meant, candidates), key=similarity, default=None)


def _stored_pairs(state: BackendState) -> dict[str, str]:
    rejections = state.in_effect.status.rejections or ()
    return next((item.in_effect or {} for item in rejections if item.cause == SUSPECTED_TYPO), {})


def _pairs(held: dict[Assignment, Entry]) -> dict[str, str]:
    return {_key(assignment.names): _key(entry.key) for assignment, entry in held.items()}


def _key(parts: tuple[str, str, str]) -> str:
    return "/".join(parts)


def _revision(held: dict[Assignment, Entry]) -> str:
    return f"roles-{json_digest(sorted(_pairs(held).items()))[:8]}"
