"""Maintain `status.applied`, the record of a backend's objects in Keystone.

An entry is written before its object is created and removed after it is deleted. It means that the object may exist,
and does not by itself prove ownership.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, TypeAlias

from moorage.keystone.types.backend import Applied, AppliedGrant, AppliedGroup, AppliedProvider
from moorage.openstack.identity.access import Grant, Scope

from .desired import Assignment, DesiredObjects, applied_of, recorded_group
from .ownership import other_protocols

if TYPE_CHECKING:
    from moorage.keystone.backend.state import BackendState

    from .state import FederationObjects

_Key: TypeAlias = tuple[str, str, str]
"""Group name, role ID and project ID (empty for the domain)."""


def covers(state: BackendState) -> bool:
    """Whether the stored record lists everything that is about to be created."""
    if state.desired_objects is None or state.objects is None:
        return True
    return _desired_names(state.desired_objects, state.objects) <= _names(applied_of(state.backend))


def applied_after(state: BackendState, *, creating: bool) -> Applied:
    """Return the record to store, without deleted objects. With `creating`, add the desired ones."""
    stored, objects = applied_of(state.backend), state.objects
    if state.desired_objects is None or objects is None:
        return stored
    record = _with_desired(state, state.desired_objects, objects) if creating else stored
    desired = state.desired_objects
    providers = [
        item.model_copy(
            update={
                "protocols": _remaining_protocols(item, objects),
                "other_protocols": other_protocols(state, item.name) or None,
            }
        )
        for item in record.identity_providers
        if item.name == desired.provider or _exists(item, objects)
    ]
    groups = [_trimmed(item, state, objects) for item in record.groups]
    declared = {group.name for group in desired.groups}
    return Applied(
        identity_providers=tuple(providers),
        groups=tuple(item for item in groups if item.name in declared or item.grants),
    )


def _exists(item: AppliedProvider, objects: FederationObjects) -> bool:
    return item.name in objects.providers or item.mapping in objects.mappings


def _remaining_protocols(item: AppliedProvider, objects: FederationObjects) -> tuple[str, ...]:
    """Return the recorded protocols that still exist. Until one is recorded, its mapping proves ownership."""
    keep = {protocol.id for protocol in objects.protocols.get(item.name, ())}
    return tuple(id for id in item.protocols if id in keep)


def _trimmed(group: AppliedGroup, state: BackendState, objects: FederationObjects) -> AppliedGroup:
    known = objects.groups.get(group.name) or group.id
    left = tuple(item for item in group.grants if _grant(state, group, item, objects) not in objects.revoked)
    return group.model_copy(update={"id": known or None, "grants": left})


def _with_desired(state: BackendState, desired: DesiredObjects, objects: FederationObjects) -> Applied:
    stored = applied_of(state.backend)
    before = next((item for item in stored.identity_providers if item.name == desired.provider), None)
    there = [item.id for item in objects.protocols.get(desired.provider, ()) if item.id == desired.protocol]
    protocols = tuple(dict.fromkeys((*there, *(before.protocols if before else ()))))
    provider = AppliedProvider(name=desired.provider, mapping=desired.mapping, protocols=protocols)
    others = tuple(item for item in stored.identity_providers if item.name != desired.provider)
    assignments: dict[str, list[tuple[Assignment, Grant]]] = {group.name: [] for group in desired.groups}
    for assignment, grant in objects.resolved.items():
        assignments[assignment.group].append((assignment, grant))
    groups = [_group(state, name, found, objects) for name, found in assignments.items()]
    return Applied(
        identity_providers=(provider, *others),
        groups=(*groups, *(item for item in stored.groups if item.name not in assignments)),
    )


def _group(
    state: BackendState, name: str, assignments: list[tuple[Assignment, Grant]], objects: FederationObjects
) -> AppliedGroup:
    """Record a group's declared assignments, followed by those still to be revoked."""
    before = recorded_group(state.backend, name)
    now = {(grant.role, grant.scope.id): _applied(assignment, grant) for assignment, grant in assignments}
    earlier = [item for item in (before.grants if before else ()) if _ids(state, item) not in now]
    id = objects.groups.get(name) or (before.id if before else None)
    return AppliedGroup(name=name, id=id, grants=(*now.values(), *earlier))


def _applied(assignment: Assignment, grant: Grant) -> AppliedGrant:
    if assignment.project is None:
        return AppliedGrant(role=assignment.role, role_id=grant.role)
    return AppliedGrant(
        role=assignment.role, role_id=grant.role, project=assignment.project.name, project_id=grant.scope.id
    )


def _ids(state: BackendState, item: AppliedGrant) -> tuple[str, str]:
    return item.role_id, item.project_id or state.domain_id


def _grant(state: BackendState, group: AppliedGroup, item: AppliedGrant, objects: FederationObjects) -> Grant:
    id = group.id or objects.groups.get(group.name, "")
    scope = Scope("project", item.project_id) if item.project_id else Scope("domain", state.domain_id)
    return Grant(id, item.role_id, scope)


def _desired_names(desired: DesiredObjects, objects: FederationObjects) -> set[tuple[str, ...]]:
    found: set[tuple[str, ...]] = {("mapping", desired.provider, desired.mapping)}
    found |= {("group", group.name) for group in desired.groups}
    for assignment, grant in objects.resolved.items():
        found.add(("grant", assignment.group, grant.role, grant.scope.id if assignment.project else ""))
    return found


def _names(record: Applied) -> set[tuple[str, ...]]:
    found: set[tuple[str, ...]] = set()
    for provider in record.identity_providers:
        found.add(("mapping", provider.name, provider.mapping))
    for group in record.groups:
        found.add(("group", group.name))
        found |= {("grant", group.name, item.role_id, item.project_id or "") for item in group.grants}
    return found


def revocable(state: BackendState) -> tuple[tuple[Grant, str], ...]:
    """Return the recorded assignments that are no longer declared, each with a description."""
    if state.objects is None or state.desired_objects is None or not state.domain_id:
        return ()
    return tuple(_undeclared(state, state.desired_objects, state.objects))


def _undeclared(
    state: BackendState, desired: DesiredObjects, objects: FederationObjects
) -> Iterator[tuple[Grant, str]]:
    declared: set[_Key] = {
        (assignment.group, grant.role, grant.scope.id if assignment.project else "")
        for assignment, grant in objects.resolved.items()
    }
    unclear = {
        (assignment.group, assignment.role, assignment.project.name if assignment.project else "")
        for assignment in desired.assignments
        if assignment not in objects.resolved
    }
    for group in applied_of(state.backend).groups:
        for item in group.grants:
            known = (group.name, item.role_id, item.project_id or "") in declared
            if known or (group.name, item.role, item.project or "") in unclear:
                continue
            grant = _grant(state, group, item, objects)
            if grant.group and grant not in objects.revoked:
                where = f"project {item.project!r}" if item.project_id else "the domain"
                yield grant, f"role {item.role!r} of group {group.name!r} on {where}"


def released_groups(state: BackendState) -> tuple[str, ...]:
    """Return the groups that are no longer declared and have no assignments left to revoke."""
    if state.objects is None or state.desired_objects is None:
        return ()
    declared = {group.name for group in state.desired_objects.groups}
    left = [item for item in applied_of(state.backend).groups if item.name not in declared]
    return tuple(item.name for item in left if not _trimmed(item, state, state.objects).grants)
