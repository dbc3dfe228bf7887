"""Read the roles on a project. All idle projects share one list of the cloud's assignments."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject, text_at
from moorage.keystone.connection.reference import BY_KEYSTONE, keystone_id, keystone_key, keystone_type
from moorage.keystone.project.cloud import SHARED_FOR, Cloud
from moorage.keystone.project.holds import ownership_revokes_roles, role_is_in_no_file, user_lost_role
from moorage.keystone.project.state import ProjectState
from moorage.keystone.roles.allowed_roles import AllowedRoles
from moorage.keystone.roles.expiry import key_of_role
from moorage.keystone.roles.project_roles import WAITING_FOR_BACKEND
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.access import Grant, any_grant_in
from moorage.openstack.identity.errors import IdentityError

from .direct_roles import DirectRoles, grant_of
from .holders import Holders
from .other_roles import Examiner, by_ids, recorded_on
from .resolve import Resolver
from .state import NAMED_ROLES, Membership, OtherRole, digest_of

GRANTS: Final = "grants"

type GrantsByProject = dict[str, frozenset[Grant]]


async def with_membership(state: ProjectState, cloud: Cloud, obj: JsonObject, *, is_edited: bool) -> ProjectState:
    """Nothing is revoked, withheld or reported on the shared list alone, which may be a minute old."""
    project = state.found
    if project is None:
        return state

    try:
        own_domain = text_at(await cloud.identity.own_holder(), "domain", "id")
        if own_domain not in ("", project.domain_id):
            raise IdentityError("GET /role_assignments", "a token for another domain does not see this project's")

        listed = None if is_edited else await cloud.shared(GRANTS, SHARED_FOR, lambda: _read_all(cloud))
        if listed is not None:
            compared = await _compared(state, cloud, obj, listed.get(project.id, frozenset()))
            if not _has_findings(compared):
                return _with_forces(compared)

        existing = await cloud.identity.access.grants_on(project.id)
        note_grants(cloud, project.id, existing)
        return _with_forces(await _compared(state, cloud, obj, existing))
    except IdentityError as error:
        return replace(state, membership_error=str(error))


def note_grants(cloud: Cloud, project: str, grants: frozenset[Grant]) -> None:
    if (listed := cloud.reads.peek(GRANTS)) is not None:
        listed[project] = grants


async def _read_all(cloud: Cloud) -> GrantsByProject:
    grants = defaultdict(set)
    for grant in map(any_grant_in, await cloud.identity.access.assignments(rechecks_system=False)):
        if grant.scope.kind == "project":
            grants[grant.scope.id].add(grant)
    return {project: frozenset(found) for project, found in grants.items()}


def _has_findings(state: ProjectState) -> bool:
    membership = state.membership
    assert membership is not None
    direct = membership.direct

    granted = (grant_of(record, direct.project) for record in direct.stored if record.state == "Granted")
    has_lost_role = not direct.existing.issuperset(granted)
    has_removal = any(item.must_end for item in direct.members) or len(direct.members) < len(direct.stored)
    known = state.resource.applied.known_roles
    has_fewer_known = membership.others is not None and known is not None and membership.known != set(known)
    may_revoke = state.claims_all_roles and bool(membership.revocable)
    return has_lost_role or has_removal or has_fewer_known or may_revoke or bool(membership.drift or direct.withheld)


async def _compared(state: ProjectState, cloud: Cloud, obj: JsonObject, existing: frozenset[Grant]) -> ProjectState:
    ctx = cloud.ctx
    resource = state.resource
    found = state.found
    assert found is not None
    project = found.id

    # A backend records a role before it grants it, so its record must not be older than the assignments.
    backends = ctx.cache.list(BACKEND.resource, index=BY_KEYSTONE, value=keystone_id(obj))
    tracked = frozenset(item.role.grant_on(project) for item in state.tracked)

    holders = Holders(cloud, resource.key)
    allowed = AllowedRoles.of(ctx.cache.get(keystone_type(obj), keystone_key(obj)))
    resolver = Resolver(holders, project, existing, backends, allowed, resource.spec.keystone_ref.label)
    entries = state.direct_entries
    stored = state.direct_records

    resolved = await resolver.resolve(entries, stored)
    is_late = ctx.late_requests.may_arrive(KIND.resource, resource.key)
    direct = DirectRoles(project, entries, stored, resolved, existing, state.expiries, expects_late_request=is_late)
    if direct.to_revoke:
        direct = replace(direct, handed_over=_handed_over(state, direct, backends))

    # The file may give the same role without its backend now, which then must not end it.
    declared = {item.grant for item in direct.members if item.entry and not item.obstacle}
    state = replace(state, tracked=tuple(item for item in state.tracked if item.role.grant_on(project) not in declared))

    membership = Membership(direct, owns_all=state.claims_all_roles and bool(resource.applied.owns_roles))
    if any(report.obstacle and report.obstacle.reason == WAITING_FOR_BACKEND for report in state.roles):
        return replace(state, membership=membership)

    unexplained = existing - tracked - direct.handed_over - {item.grant for item in direct.members}
    unexplained = unexplained.difference(recorded_on(project, backends)) if unexplained else unexplained
    examiner = Examiner(holders, found, resource.spec.domain_name, state.groups, backends, ctx.now())
    return replace(state, membership=await _with_others(state, membership, examiner, unexplained))


def _handed_over(state: ProjectState, direct: DirectRoles, backends: Sequence[JsonObject]) -> frozenset[Grant]:
    """Return the roles of groups that have left the project's own care for a backend's."""
    recorded = set(recorded_on(direct.project, backends))
    domains = {obj["metadata"]["name"]: text_at(obj, "spec", "domain", "name") for obj in backends}
    awaited = {
        key_of_role("group", domains.get(group.backend_ref.name, ""), group.name, role)
        for group in (() if state.terminating else state.groups)
        for role in group.roles
    }
    return frozenset(
        item.grant for item in direct.to_revoke if item.grant and (item.grant in recorded or item.role.key in awaited)
    )


async def _with_others(
    state: ProjectState, membership: Membership, examiner: Examiner, grants: frozenset[Grant]
) -> Membership:
    """The first comparison, after an adoption or an upgrade, takes all that it finds for known."""
    stored = state.resource.applied.known_roles
    by_digest = {digest_of(grant): grant for grant in grants}
    known = frozenset(by_digest if stored is None else by_digest.keys() & stored)

    only_counted = set() if state.claims_all_roles else set(sorted(known)[NAMED_ROLES:])
    to_examine = [grant for digest, grant in sorted(by_digest.items()) if digest not in only_counted]
    examined: list[OtherRole] = await examiner.examine(to_examine, may_revoke=state.claims_all_roles)

    others = (*sorted(examined, key=str), *(by_ids(by_digest[digest]) for digest in sorted(only_counted)))
    return replace(membership, others=others, known=known)


def _with_forces(state: ProjectState) -> ProjectState:
    """Put into effect what is forced or needs no force."""
    membership = state.membership
    assert membership is not None
    annotations = state.resource.metadata.annotations

    withheld = membership.direct.withheld
    if withheld and not unless_forced(user_lost_role(state), annotations):
        confirmed = frozenset(item.grant for item in withheld if item.grant)
        membership = replace(membership, direct=replace(membership.direct, confirmed=confirmed))

    # A role that is spared for now is in no hold's list, so the ownership would later revoke it without consent.
    is_final = membership.others is not None and not any(item.is_unchecked for item in membership.others)
    if state.claims_all_roles and is_final and not unless_forced(ownership_revokes_roles(state), annotations):
        membership = replace(membership, owns_all=True)

    state = replace(state, membership=membership)
    if (objection := role_is_in_no_file(state)) and not unless_forced(objection, annotations):
        accepted = {digest_of(item.grant) for item in membership.drift if item.spared or not membership.owns_all}
        return replace(state, membership=replace(membership, known=membership.known | accepted))
    return state
