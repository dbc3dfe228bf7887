"""Find the role assignments that lost a line and so name another role or project, which the group would gain."""

import json
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from moorage.core.edits import Edit
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import ExtraRoleAssignment, FederationGroup, RoleAssignment

_EFFECTS: Final = {
    "inherited": "the group gets the role on the project or domain itself. If you mean that, write inherited: false",
    "roleDomain": "the group gets the global role of that name",
    "project.domainName": "the group gets the role on this domain's project. If you mean that, name this domain",
}


class Restored(NamedTuple):
    """The new groups with their lost lines put back, and those losses."""

    groups: tuple[FederationGroup, ...] | None
    edits: list[Edit]


def restore_qualifiers(old: Spec, new: Spec) -> Restored:
    previous = {group.name: group for group in old.groups or ()}
    groups = []
    edits: list[Edit] = []

    for index, group in enumerate(new.groups or ()):
        if (before := previous.get(group.name)) is None:
            groups.append(group)
            continue

        restored = {}
        for name in ("role_assignments", "extra_role_assignments"):
            if getattr(before, name) and getattr(group, name):
                path = f"spec.groups[{index}].{group.alias_of(name)}"
                restored[name], lost = _restore(path, getattr(before, name), getattr(group, name), new.domain.name)
                edits += lost
        groups.append(group.model_copy(update=restored))

    return Restored(tuple(groups) if edits else new.groups, edits)


def _restore[Item: (RoleAssignment, ExtraRoleAssignment)](
    path: str, old: Sequence[Item], new: Sequence[Item], home: str
) -> tuple[tuple[Item, ...], list[Edit]]:
    """Replace each added entry that equals a removed one without some of its qualifiers."""
    removed = [item for item in old if item not in new]
    items = []
    edits = []

    for index, item in enumerate(new):
        candidates = removed if item not in old else []
        original = next((earlier for earlier in candidates if any(_lost(earlier, item, home))), item)
        items.append(original)
        edits += [Edit(f"{path}[{index}].{name}", was, "", _EFFECTS[name]) for name, was in _lost(original, item, home)]

    return tuple(items), edits


def _lost[Item: (RoleAssignment, ExtraRoleAssignment)](old: Item, new: Item, home: str) -> Iterator[tuple[str, str]]:
    """Yield the name and value of each lost qualifier, unless anything else has changed too."""
    before, after = _lines(old), _lines(new)
    if after.items() - before.items():
        return

    defaults = {"inherited": False, "project.domainName": home}
    for name in _EFFECTS:
        if name in before and name not in after and before[name] != defaults.get(name):
            yield name, json.dumps(before[name])


def _lines(item: RoleAssignment | ExtraRoleAssignment) -> dict[str, str | bool]:
    values = item.model_dump(by_alias=True, exclude_none=True, exclude={"expires_at"})
    project = values.pop("project", {})
    return values | {f"project.{name}": value for name, value in project.items()}
