"""Keep a working role assignment while its replacement names a group, role or project that does not exist."""

from difflib import SequenceMatcher, get_close_matches
from typing import TYPE_CHECKING, Final

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.core.listing import join_limited
from moorage.keystone.backend_settings.causes import SUSPECTED_TYPO
from moorage.keystone.delivery.records.accepted import accepted_backend
from moorage.keystone.roles.assignments import Assignment, assignments_of, differences
from moorage.keystone.roles.record import assigned, retained, undeclared, unresolved_assignments
from moorage.keystone.roles.state import Entry

from .ownership import claims_all_roles

if TYPE_CHECKING:
    from moorage.keystone.backend.reconcile.state import BackendState


_SHOWN: Final = 3


def held_removals(state: BackendState) -> dict[Assignment, Entry]:
    """Return the recorded assignment that stays, for each declared one that cannot replace it."""
    kept = _irreplaceable(state)
    if state.unless_forced(_objection(_own(kept))):
        return kept
    return {item: entry for item, entry in kept.items() if item.source}


def _irreplaceable(state: BackendState) -> dict[Assignment, Entry]:
    removed = _removed(state)
    if not removed:
        return {}

    held = {item: entry for item, entry in replacements(state).items() if _is_wrong(state, item)}

    stored = _stored_pairs(state)
    by_key = {text_of(entry.key): entry for entry in removed}
    for assignment in unresolved_assignments(state):
        if entry := by_key.get(stored.get(text_of(assignment.alias), "")):
            held[assignment] = entry

    return held


def _is_wrong(state: BackendState, assignment: Assignment) -> bool:
    return assignment in state.projects.refused or state.names_missing_object(assignment)


def _own(held: dict[Assignment, Entry]) -> dict[Assignment, Entry]:
    """Leave out the entries of KeystoneProjects, which report their own typos."""
    return {item: entry for item, entry in held.items() if not item.source}


def role_replaced_by_typo(state: BackendState) -> HeldChange | None:
    return _objection(_own(_irreplaceable(state)))


def _objection(held: dict[Assignment, Entry]) -> HeldChange | None:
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
    known = {text_of(alias) for entry in assigned(state) for alias in entry.aliases} | _stored_pairs(state).keys()
    added = [item for item in state.assignments if not item.source and item not in earlier]
    added += [item for item in state.assignments if item.project_id and text_of(item.alias) not in known]

    replaced = {}
    for assignment in added:
        if assignment in state.roles.resolved or assignment in state.roles.cloud_wide:
            continue

        # A project's file delays no removal elsewhere.
        nearby = [entry for entry in removed if assignment.project_id in ("", entry.item.project_id)]

        # Another added assignment may be the real replacement, as in a demotion.
        entry = _closest(assignment.names, nearby)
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
    return [entry for entry in entries if entry.group_id and not state.has_expired(entry)]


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
    status = state.in_effect.status
    own = (item.in_effect for item in status.rejections or () if item.cause == SUSPECTED_TYPO)
    of_projects = (report.unresolved for report in (status.projects or {}).values())
    return {name: kept for pairs in (*own, *of_projects) for name, kept in (pairs or {}).items()}


def _pairs(held: dict[Assignment, Entry]) -> dict[str, str]:
    return {text_of(assignment.names): text_of(entry.key) for assignment, entry in held.items()}


def text_of(parts: tuple[str, str, str]) -> str:
    return "/".join(parts)


def _revision(held: dict[Assignment, Entry]) -> str:
    return f"roles-{json_digest(sorted(_pairs(held).items()))[:8]}"
