"""Declare each imported role once. A role moves from its backend to its project's file, or else stays where it is."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorage.app.offline.repeated_roles import repeated_roles
from moorage.app.review.declared import DeclaredRole
from moorage.core.meta import JsonObject, text_at
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.runtime.manifests.definitions import Manifest

from .backend_files import Edit, place_of, prepare_edits, why_apart
from .folder import Folder


@dataclass
class Moves:
    edits: list[Edit] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


def move_roles(
    new: Mapping[str, JsonObject],
    folder: Folder,
    operated: Collection[str],
    given: Sequence[str],
    out: Path,
    domains: Sequence[str],
) -> Moves:
    """Return the edits of the backends' files, and delete from the `new` manifests the roles that cannot move.

    An operator revokes a role as soon as its entry is gone, perhaps before the project's resource arrives. So the
    backends that are `operated` keep their entries until a later import finds the project's file.
    """
    written = {str(out / name) for name in new}
    known = [
        item
        for item in folder.attached
        if item.kind == BACKEND.kind or not domains or text_at(item.object, "spec", "domainName") in domains
    ]
    pairs = list(repeated_roles([*known, *(Manifest(str(out / name), 1, obj) for name, obj in new.items())]))

    moves = Moves()
    movable = []
    staying: list[tuple[DeclaredRole, DeclaredRole, str]] = []
    for own, other in pairs:
        if (own.backend, own.assignment) != (other.backend, other.assignment):  # only Keystone knows if they are equal
            moves.notes.append(_repetition(own, other, "The entries are spelled differently, so compare them"))
        elif other.assignment.expires_at:
            staying.append((own, other, "it has an expiresAt line there"))
        elif why := why_apart(other.manifest.file, own.manifest.file, given, out):
            staying.append((own, other, why))
        elif own.manifest.file in written and other.backend.name in operated:
            moves.notes.append(
                _repetition(own, other, "Apply this file, and run the import again to delete them there")
            )
        else:
            movable.append((own, other))

    moves.edits, reasons = prepare_edits([other for _, other in movable], folder.definitions)
    staying += [(own, other, reasons[place_of(other)]) for own, other in movable if place_of(other) in reasons]

    for own, other, why in staying:
        if own.manifest.file in written:
            _leave_out(own)
            role = f"role {own.assignment.role!r} of group {own.assignment.group!r}"
            moves.notes.append(f"{_name(own)}: not imported: {role}: it stays in {other.manifest.file}, because {why}")
        else:
            moves.notes.append(_repetition(own, other, f"Delete them from {other.manifest.file}, because {why}"))

    moves.notes = [*dict.fromkeys(moves.notes)]
    return moves


def _name(role: DeclaredRole) -> str:
    return Path(role.manifest.file).name


def _repetition(own: DeclaredRole, other: DeclaredRole, fix: str) -> str:
    repeated = f"backend {other.backend.name} also declares the roles of group {own.assignment.group!r}"
    return f"{_name(own)}: note: {repeated}. {fix}"


def _leave_out(role: DeclaredRole) -> None:
    spec = role.manifest.object["spec"]
    for group in spec.get("groups", ()):
        if (text_at(group, "backendRef", "name"), group["name"]) == (role.backend.name, role.assignment.group):
            group["roles"] = [name for name in group["roles"] if name != role.assignment.role]

    spec["groups"] = [group for group in spec.get("groups", ()) if group["roles"]]
    if not spec["groups"]:
        del spec["groups"]
