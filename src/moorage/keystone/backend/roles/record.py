"""Maintain `status.applied.groups`, which decides what a backend may revoke.

An assignment is recorded in `grants` before it is granted, and removed after it is revoked. One that Keystone has
before it is recorded belongs to someone else. It goes into `preexisting`, which only feeds messages.

Assignments are compared by IDs, so a renamed group keeps its record, and a replaced group loses its roles.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from moorage.core.listing import join_limited
from moorage.keystone.backend.assignments import Assignment, group_names
from moorage.keystone.types.backend import AppliedGrant, AppliedGroup, KeystoneIdentityBackend
from moorage.openstack.identity.access import Grant, Scope

if TYPE_CHECKING:
    from moorage.keystone.backend.state import BackendState


class Entry(NamedTuple):
    """One recorded assignment. `group_id` is empty until the group exists."""

    group: str
    group_id: str
    item: AppliedGrant

    @property
    def key(self) -> tuple[str, str, str]:
        """Equal for the entries that are one assignment in Keystone."""
        return self.group_id or self.group, self.item.role_id, self.item.project_id or ""

    @property
    def names(self) -> tuple[str, str, str]:
        return self.group.casefold(), self.item.role, self.item.project or ""

    def __str__(self) -> str:
        where = f"project {self.item.project!r}" if self.item.project_id else "the domain"
        return f"role {self.item.role!r} of group {self.group!r} on {where}"


def recorded_groups(backend: KeystoneIdentityBackend) -> tuple[AppliedGroup, ...]:
    return backend.status.applied.groups if backend.status.applied else ()


def assigned(state: BackendState) -> list[Entry]:
    """Return the assignments that this backend may have made, and has not revoked."""
    entries = [entry for group in recorded_groups(state.served) for entry in _entries(state, group, group.grants)]
    return [entry for entry in entries if _grant(state, entry) not in state.roles.revoked]


def revocations(state: BackendState, entries: Iterable[Entry]) -> tuple[tuple[Grant, str], ...]:
    """Return the grants of these entries, each once and with a description."""
    return tuple({_grant(state, entry): str(entry) for entry in entries if entry.group_id}.items())


def undeclared(state: BackendState) -> list[Entry]:
    """Return the backend's own assignments that no entry of the spec leads to any more."""
    return _without_declared(state, assigned(state))


def retained(state: BackendState) -> list[Entry]:
    """Return the assignments that are no longer declared, and stay because someone else made them."""
    return _without_declared(state, _preexisting(state))


def covers_grants(state: BackendState) -> bool:
    """Whether the stored record lists every assignment that is about to be granted."""
    own = {entry.key for entry in assigned(state)}
    return all(entry.key in own or _exists(state, entry) for entry in _resolved(state))


def groups_after(state: BackendState, *, creating: bool, was_lost: bool = False) -> tuple[AppliedGroup, ...]:
    """Return the record to store.

    Args:
        creating: add the declared assignments.
        was_lost: the backend had a record before, so the declared assignments that exist count as its own.
    """
    own = assigned(state)
    dropped = {entry.key for entry in retained(state)}
    foreign = [entry for entry in _preexisting(state) if entry.key not in dropped]

    if creating:
        declared = _resolved(state)
        own_keys = {entry.key for entry in own}
        own_keys |= {entry.key for entry in declared if was_lost or not _exists(state, entry)}

        ours = [entry for entry in declared if entry.key in own_keys]
        theirs = [entry for entry in declared if entry.key not in own_keys]
        own = ours + _not_superseded(state, own, declared)
        foreign = theirs + _not_superseded(state, foreign, declared)

    grants = _by_group(own)
    preexisting = _by_group(foreign)
    groups = dict.fromkeys([*_declared_groups(state, creating), *grants, *preexisting])
    return tuple(
        AppliedGroup(
            name=name, id=id or None, grants=grants.get((name, id), ()), preexisting=preexisting.get((name, id))
        )
        for name, id in groups
    )


def preexisting_note(groups: Iterable[AppliedGroup]) -> str:
    """Return a message suffix that names the assignments which this backend will never revoke, or ""."""
    entries = [Entry(group.name, "", item) for group in groups for item in group.preexisting or ()]
    return f"; these existed before and are never revoked: {join_limited(entries, 3)}" if entries else ""


def _entries(state: BackendState, group: AppliedGroup, items: Iterable[AppliedGrant]) -> list[Entry]:
    id = group.id or state.roles.groups.get(group.name, "")
    return [Entry(group.name, id, item) for item in items]


def _preexisting(state: BackendState) -> list[Entry]:
    groups = recorded_groups(state.served)
    return [entry for group in groups for entry in _entries(state, group, group.preexisting or ())]


def _resolved(state: BackendState) -> list[Entry]:
    ids = _last_known_ids(state)
    entries = []
    for assignment, grant in state.roles.resolved.items():
        project = assignment.project.name if assignment.project else None
        project_id = grant.scope.id if assignment.project else None
        item = AppliedGrant(role=assignment.role, role_id=grant.role, project=project, project_id=project_id)
        entries.append(Entry(assignment.group, ids.get(assignment.group, ""), item))

    return entries


def _last_known_ids(state: BackendState) -> dict[str, str]:
    """Of several recorded groups with one name, the first is the latest."""
    recorded = {group.name: group.id or "" for group in reversed(recorded_groups(state.served))}
    return {**recorded, **state.roles.groups}


def unresolved_assignments(state: BackendState) -> list[Assignment]:
    """Return the declared assignments whose IDs are unknown."""

    def is_resolved(assignment: Assignment) -> bool:
        grant = state.roles.resolved.get(assignment)
        return grant is not None and bool(grant.group)

    return [item for item in state.assignments if not is_resolved(item)]


def _unresolved_names(state: BackendState) -> set[tuple[str, str, str]]:
    """Such an assignment keeps the entries of its names: "not found" never revokes."""
    return {item.names for item in unresolved_assignments(state)}


def _without_declared(state: BackendState, entries: list[Entry]) -> list[Entry]:
    unresolved = _unresolved_names(state)
    declared = {entry.key for entry in _resolved(state)} | {entry.key for entry in entries if entry.names in unresolved}
    return [entry for entry in entries if entry.key not in declared]


def _not_superseded(state: BackendState, stored: list[Entry], declared: list[Entry]) -> list[Entry]:
    """Drop the stored entries that `declared` repeats, perhaps under a new name."""
    keys = {entry.key for entry in declared}
    unresolved = _unresolved_names(state)
    return [entry for entry in stored if entry.key not in keys or entry.names in unresolved]


def _declared_groups(state: BackendState, creating: bool) -> list[tuple[str, str]]:
    """Return names and IDs. A federated backend records its groups even without roles, because it creates them."""
    if not state.creates_groups:
        return []

    names = dict.fromkeys(group_names(state.served.spec))
    if creating:
        ids = _last_known_ids(state)
        return [(name, ids.get(name, "")) for name in names]

    stored = [group for group in recorded_groups(state.served) if group.name in names]
    return [(group.name, group.id or state.roles.groups.get(group.name, "")) for group in stored]


def _by_group(entries: list[Entry]) -> dict[tuple[str, str], tuple[AppliedGrant, ...]]:
    """Return the distinct assignments of each group, by its name and ID."""
    groups: dict[tuple[str, str], dict[object, AppliedGrant]] = {}
    for entry in entries:
        groups.setdefault((entry.group, entry.group_id), {})[entry.key] = entry.item

    return {group: tuple(items.values()) for group, items in groups.items()}


def _exists(state: BackendState, entry: Entry) -> bool:
    return _grant(state, entry) in state.roles.grants


def _grant(state: BackendState, entry: Entry) -> Grant:
    domain = state.domain_id or state.served.status.domain_id or ""
    scope = Scope("project", entry.item.project_id) if entry.item.project_id else Scope("domain", domain)
    return Grant(entry.group_id, entry.item.role_id, scope)
