"""Read the state of a KeystoneProject. An idle one sends no request of its own to Keystone."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from moorage.core import conditions
from moorage.core.health import health_of
from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject, Key, annotations_of, is_terminating, status_of
from moorage.core.outcome import Waiting
from moorage.core.reconcile_request import is_unacknowledged
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.connection.fault import Fault
from moorage.keystone.connection.reference import BY_KEYSTONE, NO_KEYSTONE, keystone_id, keystone_key, keystone_type
from moorage.keystone.roles.project_members import project_expiries
from moorage.keystone.roles.project_roles import (
    WAITING_FOR_BACKEND,
    backends_of,
    declared_groups,
    groups_of,
    moved_entries,
    roles_for,
)
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND, PROJECT_READY, Allowance, KeystoneProject
from moorage.openstack.identity.errors import IdentityError
from moorage.runtime.context import ReconcileContext

from .cloud import FRESH_FOR, SHARED_FOR, AllReads, Cloud, cloud_of
from .decide import attribute_changes, is_recorded, uses_services
from .decide_deletion import deletes_project
from .decide_roles import direct_step
from .holds import backend_declares_removed_role, first_class_takes_away
from .lookup import with_project
from .members import Standing, tracked_roles
from .membership.observe import with_membership
from .ownership import Claimant, claimant_of
from .retention import is_closed
from .services.classes import Classed, with_allowance, with_class
from .services.contents import contents_of
from .services.decide import reductions
from .services.observe import read_services
from .state import BACKEND_NOT_FOUND, ProjectState, RoleReport

SERVICES_CHECKED_EVERY: Final = timedelta(minutes=5)
"""The services have no list of all projects' quotas, so each check costs one request per project and service."""


async def observe(
    ctx: ReconcileContext, key: Key, *, reads_services: bool = True, skips_services: bool = False
) -> ProjectState | None:
    """Without `reads_services`, they wait for a later reconcile. With `skips_services`, they are never read."""
    obj = ctx.cache.get(KIND.resource, key)
    if obj is None:
        for reads in shared_cache(ctx, AllReads).values():
            reads.forget(key)
        return None

    declared = KIND.parse(obj)
    keystone = ctx.cache.get(keystone_type(obj), keystone_key(obj))
    classed = with_class(declared, keystone) if keystone else Classed(None)

    stored = conditions.from_wire(status_of(obj).get("conditions"))
    state = ProjectState(
        with_allowance(declared, classed.allowance), stored, classed=classed, skips_services=skips_services
    )
    backends = _backends(ctx, state.resource, obj)
    now = ctx.now()
    state = _with_roles(replace(state, expiries=project_expiries(state.resource, now)), obj, backends, now)

    cloud = cloud_of(ctx, obj)
    if isinstance(cloud, Fault):
        return replace(state, unknown=cloud._replace(pending=cloud.reason != NO_KEYSTONE))

    is_new = state.resource.status.observed_generation != state.resource.metadata.generation
    is_edited = is_new or is_unacknowledged(obj)
    has_new_allowance = is_edited or classed.allowance != (declared.applied.allowance or Allowance())
    if has_new_allowance:
        cloud.reads.forget(key)

    state = replace(state, cloud=cloud, claimant=_claimant(ctx, state.resource, obj, backends))
    try:
        distrusts_list = is_edited and not ctx.is_command  # a command has only just read it
        state = await with_project(state, cloud, obj, is_edited=distrusts_list)
        state = await _without_ended_roles(state, cloud)
        state = await with_membership(state, cloud, obj, is_edited=distrusts_list)
        if reads_services and not skips_services:
            state = await _with_other_services(state, cloud, is_edited=has_new_allowance)
            state = _with_first_class(state, declared, keystone or {})
        return state
    except IdentityError as error:
        if cloud.identity.is_rejected:  # the Keystone's status keeps that across a restart
            ctx.enqueue(keystone_type(obj), keystone_key(obj))
        return replace(state, unknown=Fault("IdentityAPIError", str(error), pending=True))


def _backends(ctx: ReconcileContext, resource: KeystoneProject, obj: JsonObject) -> dict[str, JsonObject]:
    """Return the backends of the project's Keystone that its file or its status names."""
    names = {*backends_of(obj), *_declared_backends(resource)}
    names.update(member.backend for member in resource.applied.members or ())

    found = {name: ctx.cache.get(BACKEND.resource, resource.key._replace(name=name)) for name in sorted(names)}
    return {name: backend for name, backend in found.items() if backend and keystone_id(backend) == keystone_id(obj)}


def _declared_backends(resource: KeystoneProject) -> set[str]:
    return {group.backend_ref.name for group in resource.spec.groups or () if group.backend_ref}


def _claimant(
    ctx: ReconcileContext, resource: KeystoneProject, obj: JsonObject, backends: dict[str, JsonObject]
) -> Claimant:
    keystone = ctx.cache.get(keystone_type(obj), keystone_key(obj))
    assert keystone is not None, "the project has a cloud"

    declared = _declared_backends(resource)
    used = [backend for name, backend in backends.items() if name in declared]
    return claimant_of(
        resource, keystone, used or ctx.cache.list(BACKEND.resource, index=BY_KEYSTONE, value=keystone_id(obj))
    )


def _with_roles(state: ProjectState, obj: JsonObject, backends: dict[str, JsonObject], now: datetime) -> ProjectState:
    resource = state.resource
    ended = state.expiries.ended
    reports = tuple(_role_report(state, obj, name, backends.get(name), now) for name in backends_of(obj))

    missing = {report.backend for report in reports if report.obstacle and report.obstacle.reason == BACKEND_NOT_FOUND}
    kept = {new: previous for new, previous in moved_entries(obj, ended).items() if new.backend_ref.name in missing}
    groups = tuple(kept.get(group, group) for group in declared_groups(obj, ended))
    tracked = tracked_roles(resource, groups_of(obj, ended), backends, now)
    state = replace(state, roles=reports, groups=groups, tracked=tracked)

    moved = state.roles_with(Standing.DECLARED_BY_BACKEND)
    if moved and not unless_forced(backend_declares_removed_role(state), resource.metadata.annotations):
        return replace(state, tracked=tuple(item for item in state.tracked if item not in moved))
    return state


def _role_report(
    state: ProjectState, project: JsonObject, name: str, backend: JsonObject | None, now: datetime
) -> RoleReport:
    resource = state.resource
    ended = state.expiries.ended
    entries = roles_for(project, name, now)
    has_entries = any(group.backend_ref.name == name for group in groups_of(project, ended))
    is_move_target = has_entries and any(group.backend_ref.name == name for group in moved_entries(project, ended))

    if backend is None or is_terminating(backend):
        why = f"{resource.spec.keystone_ref.label} has no backend {name}; check spec.groups[].backendRef"
        if is_move_target:
            why += ". Until then, the old access remains"
        return RoleReport(name, Waiting(BACKEND_NOT_FOUND, why) if has_entries else None, has_entries)
    if not entries.project_id and not has_entries:  # no role is granted before the ID is recorded
        return RoleReport(name, None, has_entries)

    report = (status_of(backend).get("projects") or {}).get(entries.name, {})
    obstacle = Waiting(report["reason"], report["message"]) if "reason" in report else None
    if is_move_target or report.get("revision") != entries.revision:
        obstacle = Waiting(WAITING_FOR_BACKEND, f"backend {name} has yet to apply the roles")

    health = health_of(backend)
    return RoleReport(name, obstacle, has_entries, health.reason if has_entries and health.is_failing else "")


async def _without_ended_roles(state: ProjectState, cloud: Cloud) -> ProjectState:
    """Forget the roles that have left the file and Keystone. A project that is gone or refused has none to end."""
    if state.found is None or state.found.id != state.resource.status.project_id:
        return replace(state, tracked=())

    untracked = state.roles_with(Standing.UNTRACKED)
    existing = await cloud.identity.access.grants_on(state.found.id) if untracked else frozenset()
    ended = [item for item in untracked if item.role.grant_on(state.found.id) not in existing]
    return replace(state, tracked=tuple(item for item in state.tracked if item not in ended))


async def _with_other_services(state: ProjectState, cloud: Cloud, *, is_edited: bool) -> ProjectState:
    resource = state.resource
    project = state.found
    if project is None:
        return state

    if state.terminating:
        has_roles = any(report.obstacle for report in state.roles)
        is_due = deletes_project(state) and not has_roles and is_closed(state)
        return replace(state, contents=await contents_of(cloud, resource, project.id)) if is_due else state

    # A write to Keystone goes first, because a service may hang. One that has failed does not hold up the services.
    stored = conditions.find(state.stored_conditions, PROJECT_READY)
    has_failed = stored is not None and not stored.is_true and not is_edited
    awaits_write = (bool(attribute_changes(state, project)) and not has_failed) or direct_step(state) is not None
    awaits_record = not (is_recorded(state) or state.is_entering_class)
    if awaits_write or awaits_record or state.classed.allowance is None or not uses_services(resource):
        return state

    ready = conditions.find(state.stored_conditions, "Ready")
    is_settled = ready is not None and ready.is_true and not is_edited
    services = await cloud.shared(
        resource.key,
        SERVICES_CHECKED_EVERY if is_settled else FRESH_FOR,
        lambda: read_services(
            cloud, resource, project.id, SHARED_FOR if is_settled else FRESH_FOR, state.classed.below_default
        ),
    )
    return replace(state, services=services)


def _with_first_class(state: ProjectState, declared: KeystoneProject, keystone: JsonObject) -> ProjectState:
    """Find what the project's first class takes away. The force may be on the project or on its Keystone."""
    services = state.services
    if not state.is_entering_class or state.found is None or state.terminating:
        return state
    if not uses_services(state.resource):
        return replace(state, class_reductions=())
    if services is None or services.quota_faults or services.type_faults:
        return state

    assert state.cloud is not None
    state.cloud.reads.forget(state.resource.key)  # it lacks the volume types that are not recorded yet

    state = replace(state, class_reductions=tuple(reductions(state.resource, declared, services)))
    objection = first_class_takes_away(state)
    is_held = unless_forced(objection, declared.metadata.annotations) and unless_forced(
        objection, annotations_of(keystone)
    )
    return state if is_held else replace(state, class_reductions=())
