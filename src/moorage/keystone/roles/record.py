"""Maintain `status.applied.groups`, which decides what a backend may revoke.

An assignment is recorded in `grants` before it is granted, and removed once it is revoked and no late request can grant
it again. Declaring one that Keystone already has adopts it, so removals keep working after a lost status.

A stored record may also list assignments as `preexisting`, whose declaration did not adopt them. Each moves to `grants`
if it is declared. Otherwise it is reported while it exists, because nobody has agreed to its revocation.

Assignments are compared by IDs, so a renamed group keeps its record, and a replaced group loses its roles.
"""

from collections.abc import Callable, Iterable
from typing import Protocol

from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.roles.state import Entry, Projects, Roles
from moorage.keystone.types.backend import AppliedGrant, AppliedGroup, ExtraGrant, KeystoneIdentityBackend
from moorage.openstack.identity.access import SYSTEM, Grant, Scope


class RoleOwner(Protocol):
    """What these rules need to know about the resource that declares the roles."""

    @property
    def roles(self) -> Roles: ...
    @property
    def projects(self) -> Projects: ...
    @property
    def assignments(self) -> tuple[Assignment, ...]: ...
    @property
    def group_names(self) -> list[str]: ...
    @property
    def recorded_groups(self) -> tuple[AppliedGroup, ...]: ...
    @property
    def domain_id(self) -> str: ...
    @property
    def last_domain_id(self) -> str: ...
    @property
    def adopts(self) -> bool: ...
    @property
    def creates_groups(self) -> bool: ...
    @property
    def expects_late_request(self) -> bool: ...


def extra_grant(state: RoleOwner, grant: Grant, role: str, target: str) -> ExtraGrant:
    """Build the status record of an extra assignment. `role` and `target` are names, not IDs."""
    scope = grant.scope
    is_project = scope.kind == "project"
    is_other_domain = scope.kind == "domain" and scope.id != state.domain_id
    return ExtraGrant(
        role=role,
        role_id=grant.role,
        project=target if is_project else None,
        project_id=scope.id if is_project else None,
        domain=target if is_other_domain else None,
        domain_id=scope.id if is_other_domain else None,
        system=scope == SYSTEM or None,
        inherited=scope.inherited or None,
    )


def recorded_groups(backend: KeystoneIdentityBackend) -> tuple[AppliedGroup, ...]:
    return backend.status.applied.groups if backend.status.applied else ()


def assigned(state: RoleOwner) -> list[Entry]:
    """Return the assignments that this backend has adopted or may have made, and has not revoked."""
    return _not_revoked(state, _entries(state, _own_items))


def revoked_on_deletion(state: RoleOwner) -> list[Entry]:
    """Return the assignments that end with the backend. An adopted domain keeps those that it had before."""
    return [entry for entry in assigned(state) if not (state.adopts and entry.item.adopted)]


def recorded_grants(state: RoleOwner) -> set[Grant]:
    """Return the assignments that the spec declares or has declared, whoever made them."""
    return {grant_of(state, entry) for entry in (*assigned(state), *_preexisting(state))}


def revocations(state: RoleOwner, entries: Iterable[Entry]) -> tuple[tuple[Grant, str], ...]:
    """Return the grants of these entries, each once and with a description."""
    return tuple({grant_of(state, entry): str(entry) for entry in entries if entry.group_id}.items())


def undeclared(state: RoleOwner) -> list[Entry]:
    """Return the backend's own assignments that no entry of the spec leads to any more."""
    return _without_declared(state, assigned(state))


def retained(state: RoleOwner) -> list[Entry]:
    """Return the assignments that are no longer declared, and stay because someone else made them."""
    return _without_declared(state, _preexisting(state))


def unassigned(state: RoleOwner, listed: list[Entry]) -> list[Entry]:
    """Return the undeclared assignments that someone else made, of those listed or recorded."""
    own = assigned(state)
    own_keys = {entry.key for entry in own}
    entries = _without_declared(state, [*own, *_preexisting(state), *listed])
    return [*{entry.key: entry for entry in entries if entry.key not in own_keys}.values()]


def kept_by_name(state: RoleOwner) -> list[Entry]:
    """Return the assignments that stay only because a declared one with their names cannot be resolved."""
    unresolved = {item.alias for item in unresolved_assignments(state) if not item.source}
    resolved = {entry.key for entry in _resolved(state)}
    entries = (*assigned(state), *_preexisting(state))
    return [entry for entry in entries if entry.names in unresolved and entry.key not in resolved]


def covers_grants(state: RoleOwner) -> bool:
    """Whether the stored record lists every assignment that is about to be granted."""
    own = {entry.key for entry in assigned(state)}
    return all(entry.key in own or _exists(state, entry) for entry in _resolved(state))


def covers_demotions(state: RoleOwner) -> bool:
    return recorded_grants(state).issuperset(item.new for item in state.roles.pending_demotions)


def groups_after(state: RoleOwner, *, creating: bool) -> tuple[AppliedGroup, ...]:
    """Return the record to store. With `creating`, add the declared assignments, and otherwise only the demotions."""
    own = _entries(state, _own_items) if state.expects_late_request else assigned(state)
    foreign = _preexisting(state)

    if creating:
        declared = _with_adoption(state, own, foreign)
        own = declared + _not_superseded(state, own, declared)
        foreign = _not_superseded(state, foreign, declared)
    elif lowered := {item.new for item in state.roles.demotions} - recorded_grants(state):
        own += [entry for entry in _resolved(state) if grant_of(state, entry) in lowered]

    grants = _by_group(own)
    preexisting = _by_group(foreign)
    groups = dict.fromkeys([*_declared_groups(state, creating), *grants, *preexisting])
    return tuple(_group(*group, grants.get(group, ()), preexisting.get(group, ())) for group in groups)


def _with_adoption(state: RoleOwner, own: list[Entry], foreign: list[Entry]) -> list[Entry]:
    """Return the declared assignments, and mark those that existed before they were recorded."""
    recorded = {entry.key: True for entry in foreign} | {entry.key: bool(entry.item.adopted) for entry in own}

    entries = []
    for entry in _resolved(state):
        if recorded.get(entry.key, _exists(state, entry)):
            entries.append(entry._replace(item=entry.item.model_copy(update={"adopted": True})))
        else:
            entries.append(entry)
    return entries


def _group(name: str, id: str, own: tuple[AppliedGrant, ...], foreign: tuple[AppliedGrant, ...]) -> AppliedGroup:
    """Build the status record of a group and its assignments.

    Extra assignments have lists of their own, because an earlier release would take them for others.
    """
    return AppliedGroup(
        name=name,
        id=id or None,
        grants=tuple(item for item in own if not isinstance(item, ExtraGrant)),
        preexisting=tuple(item for item in foreign if not isinstance(item, ExtraGrant)) or None,
        extra_grants=tuple(item for item in own if isinstance(item, ExtraGrant)) or None,
        extra_preexisting=tuple(item for item in foreign if isinstance(item, ExtraGrant)) or None,
    )


def _entries(state: RoleOwner, items_of: Callable[[AppliedGroup], Iterable[AppliedGrant]]) -> list[Entry]:
    return [
        Entry(group.name, group.id or state.roles.groups.get(group.name, ""), item)
        for group in state.recorded_groups
        for item in items_of(group)
    ]


def _not_revoked(state: RoleOwner, entries: list[Entry]) -> list[Entry]:
    return [entry for entry in entries if grant_of(state, entry) not in state.roles.revoked]


def _preexisting(state: RoleOwner) -> list[Entry]:
    return _not_revoked(state, _entries(state, _preexisting_items))


def _own_items(group: AppliedGroup) -> tuple[AppliedGrant, ...]:
    return *group.grants, *(group.extra_grants or ())


def _preexisting_items(group: AppliedGroup) -> tuple[AppliedGrant, ...]:
    return *(group.preexisting or ()), *(group.extra_preexisting or ())


def _resolved(state: RoleOwner) -> list[Entry]:
    ids = last_known_ids(state)
    allowed = state.projects.allowed
    consented_roles = set(filter(allowed.is_consented, {item.role for item in state.projects.requested}))

    entries = []
    for assignment, grant in state.roles.resolved.items():
        project = assignment.project.name if assignment.project else None
        project_id = grant.scope.id if assignment.project else None
        consented = True if assignment.source and assignment.role in consented_roles else None
        item = AppliedGrant(
            role=assignment.role, role_id=grant.role, project=project, project_id=project_id, consented=consented
        )
        if assignment.is_extra:
            item = extra_grant(state, grant, assignment.role, project or assignment.domain)
        entries.append(Entry(assignment.group, ids.get(assignment.group, ""), item))

    return entries


def last_known_ids(state: RoleOwner) -> dict[str, str]:
    """Map each group name to its current ID, or else to its recorded one.

    Of several recorded groups with one name, the first is the latest.
    """
    recorded = {group.name: group.id or "" for group in reversed(state.recorded_groups)}
    return {**recorded, **state.roles.groups}


def unresolved_assignments(state: RoleOwner) -> list[Assignment]:
    """Return the declared assignments whose IDs are unknown."""

    def is_resolved(assignment: Assignment) -> bool:
        grant = state.roles.resolved.get(assignment)
        return grant is not None and bool(grant.holder)

    forbidden = state.roles.cloud_wide | state.projects.withdrawn
    return [item for item in state.assignments if not is_resolved(item) and item not in forbidden]


def _unresolved_names(state: RoleOwner) -> set[tuple[str, str, str]]:
    """Return the names of the assignments that could not be resolved.

    Such an assignment keeps its recorded entries, because "not found" never revokes a role.
    """
    return {item.alias for item in unresolved_assignments(state)}


def _without_declared(state: RoleOwner, entries: list[Entry]) -> list[Entry]:
    unresolved = _unresolved_names(state)
    declared = {entry.key for entry in _resolved(state)}
    declared |= {entry.key for entry in entries if unresolved and not unresolved.isdisjoint(entry.aliases)}
    return [entry for entry in entries if entry.key not in declared]


def _not_superseded(state: RoleOwner, stored: list[Entry], declared: list[Entry]) -> list[Entry]:
    """Drop the stored entries that `declared` repeats, perhaps under a new name."""
    keys = {entry.key for entry in declared}
    unresolved = _unresolved_names(state)
    return [entry for entry in stored if entry.key not in keys or not unresolved.isdisjoint(entry.aliases)]


def _declared_groups(state: RoleOwner, creating: bool) -> list[tuple[str, str]]:
    """Return names and IDs. A federated backend records its groups even without roles, because it creates them."""
    if not state.creates_groups:
        return []

    names = dict.fromkeys(state.group_names)
    if creating:
        ids = last_known_ids(state)
        return [(name, ids.get(name, "")) for name in names]

    stored = [group for group in state.recorded_groups if group.name in names]
    return [(group.name, group.id or state.roles.groups.get(group.name, "")) for group in stored]


def _by_group(entries: list[Entry]) -> dict[tuple[str, str], tuple[AppliedGrant, ...]]:
    """Return the distinct assignments of each group, by its name and ID."""
    groups: dict[tuple[str, str], dict[object, AppliedGrant]] = {}
    for entry in entries:
        groups.setdefault((entry.group, entry.group_id), {})[entry.key] = entry.item

    return {group: tuple(items.values()) for group, items in groups.items()}


def _exists(state: RoleOwner, entry: Entry) -> bool:
    return grant_of(state, entry) in state.roles.grants


def grant_of(state: RoleOwner, entry: Entry) -> Grant:
    scope = entry.scope
    if not scope.id:
        scope = Scope("domain", state.last_domain_id, scope.inherited)
    return Grant(entry.group_id, entry.item.role_id, scope)
