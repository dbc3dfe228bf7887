"""Resolve role assignments to IDs, and read which of them exist."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from moorage.core.reconcile_request import RECONCILE_AT
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.connection.caches import shared_cache
from moorage.keystone.roles.assignments import Assignment, Project
from moorage.keystone.roles.record import assigned
from moorage.keystone.roles.state import ROLE_REFUSED, Obstacle, Roles, role_obstacle
from moorage.openstack.identity.access import SYSTEM, Grant, Scope
from moorage.openstack.identity.administrators import CLOUD_WIDE_ROLES
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IncompleteList
from moorage.openstack.identity.names import folded
from moorage.runtime.context import ReconcileContext

from .capacity import beyond_capacity
from .grants import GrantReader

NAME_TTL: Final = timedelta(minutes=5)
"""Lifetime of cached role and project IDs. Missing names are not cached."""
MAX_PROJECT_LOOKUPS: Final = 4
"""With more unknown projects than this in a domain, list them all instead of querying each name."""


_ROLE_GRACE: Final = timedelta(seconds=2)
"""A list of roles that is this new counts as checked, so that many backends can share it."""


async def observe_roles(
    ctx: ReconcileContext,
    state: BackendState,
    identity: Identity,
    assignments: Sequence[Assignment],
    groups: Mapping[str, str],
) -> Roles:
    """Resolve the assignments and read which exist. `groups` has IDs by name. Raises IdentityError.

    A name may have moved to another object, so a remembered ID never leads to a grant, and an edit discards it.
    """
    names = shared_cache(ctx, NameCache)
    is_edited = bool(assignments) and _is_edited(state)
    if is_edited:
        names.expire(identity.url, ctx.now())

    roles = (await names.resolve(identity, assignments, state, ctx.now())).with_groups(groups)
    grants = await shared_cache(ctx, GrantReader).read(state, identity, roles.resolved.values())

    if not is_edited and (roles.obstacles or not grants.issuperset(roles.resolved.values())):
        names.expire(identity.url, ctx.now())
        checked = (await names.resolve(identity, assignments, state, ctx.now())).with_groups(groups)
        if checked.resolved != roles.resolved:
            grants = await shared_cache(ctx, GrantReader).read(state, identity, checked.resolved.values())
        roles = checked

    absent = {item: why for item, why in roles.keep_only.items() if roles.resolved[item] not in grants}
    roles = roles.refusing(absent)
    roles = roles.refusing(beyond_capacity(state.in_effect, roles.resolved))
    return replace(roles, grants=grants, renamed=await _renamed(state, identity, roles))


def _is_edited(state: BackendState) -> bool:
    """Whether the backend has changed, or `moorage reconcile` has named it, since its last reconcile."""
    backend = state.declared
    requested = (backend.metadata.annotations or {}).get(RECONCILE_AT)
    is_requested = requested not in (None, backend.status.last_handled_reconcile_at)
    return is_requested or backend.metadata.generation != backend.status.observed_generation


async def _renamed(state: BackendState, identity: Identity, roles: Roles) -> dict[Project, str]:
    """Find the current names of the missing projects on which the backend has granted roles."""
    missing = [item for item in roles.missing if isinstance(item, Project)]
    recorded = {entry.item.project: entry.item.project_id for entry in assigned(state)} if missing else {}

    renamed = {}
    for project in [item for item in missing if recorded.get(item.name)][:MAX_PROJECT_LOOKUPS]:
        found = await identity.access.find("project", recorded[project.name] or "")
        if found and found["name"] != project.name:
            renamed[project] = found["name"]
    return renamed


def _grant_obstacle(
    state: BackendState, assignment: Assignment, roles: Mapping[str, str], project: str
) -> Obstacle | None:
    """Explain why a KeystoneProject's entry is not granted, although an existing assignment stays.

    `project` is the ID that its project's declared name leads to.
    """
    allowed = state.projects.allowed
    if not allowed.allows_among(assignment.role, roles):
        return Obstacle(ROLE_REFUSED, allowed.refusal(assignment.role, state.in_effect.spec.keystone_ref.label))
    if project != assignment.project_id:
        return Obstacle("WaitingForProject", "no role is granted until the project has its declared name")
    return None


@dataclass
class _CachedIds:
    ids: dict[str, str]
    since: datetime


@dataclass
class NameCache:
    """IDs of roles, projects and domains by name, shared by all backends of a Keystone."""

    _entries: dict[tuple[str, str], _CachedIds] = field(default_factory=dict)

    async def resolve(
        self, identity: Identity, assignments: Sequence[Assignment], state: BackendState, now: datetime
    ) -> Roles:
        """Resolve assignments to IDs, leaving the group empty. Also describe the names that do not exist."""
        roles = await self._roles(identity, {item.role for item in assignments if not item.role_domain}, now)
        projects = await self._projects(identity, {item.project for item in assignments if item.project}, state, now)

        names = {name for item in assignments for name in (item.domain, item.role_domain) if name}
        domains = {name: await self._domain(identity, name, now) for name in sorted(names)} | {"": state.domain_id}
        specific = {(item.role_domain, item.role) for item in assignments if item.role_domain}
        role_ids = {("", name): id for name, id in roles.items()}
        for domain, name in sorted(specific):
            role_ids[domain, name] = await identity.access.domain_role(domains[domain], name) if domains[domain] else ""

        found: dict[Assignment, Grant] = {}
        missing: dict[Project | str, None] = {}
        obstacles: dict[Assignment, Obstacle] = {}
        keep_only: dict[Assignment, Obstacle] = {}
        cloud_wide = await self._cloud_wide(identity, now) if any(item.source for item in assignments) else {}
        for item in assignments:
            role = role_ids.get((item.role_domain, item.role))
            scope = SYSTEM if item.system else Scope("domain", domains[item.domain], item.inherited)
            if item.project:
                scope = Scope("project", projects.get(item.project, ""), item.inherited)

            if item.source and (obstacle := role_obstacle(item.role, role, cloud_wide)):
                obstacles[item] = obstacle
                continue

            if item.source and (obstacle := _grant_obstacle(state, item, roles, scope.id)):
                keep_only[item] = obstacle
                scope = Scope("project", item.project_id)

            if not role:
                missing[f"role {item.role!r}" + (f" of domain {item.role_domain!r}" if item.role_domain else "")] = None
            if not scope.id:
                missing[item.project or f"domain {item.domain or state.domain_name!r}"] = None
            if role and scope.id:
                found[item] = Grant("", role, scope)
        refused = frozenset(item for item, obstacle in obstacles.items() if obstacle.reason == ROLE_REFUSED)
        return Roles(
            resolved=found, missing=tuple(missing), obstacles=obstacles, cloud_wide=refused, keep_only=keep_only
        )

    def expire(self, url: str, now: datetime) -> None:
        roles = self._entries.get((url, "roles"))
        self.forget(url)
        if roles is not None and now - roles.since < _ROLE_GRACE:
            self._entries[url, "roles"] = roles

    def forget(self, url: str) -> None:
        """Drop a Keystone's IDs after a failed write, since they may be outdated."""
        for key in [item for item in self._entries if item[0] == url]:
            del self._entries[key]

    async def _roles(self, identity: Identity, names: set[str], now: datetime) -> Mapping[str, str]:
        if not names:
            return {}
        kept = self._get(identity.url, "roles", now)
        if not names <= kept.keys():
            kept = self._store(identity.url, "roles", await identity.access.roles(names), now)
        return kept

    async def _cloud_wide(self, identity: Identity, now: datetime) -> Mapping[str, str]:
        """Return a mapping whose keys are the IDs of the roles that no KeystoneProject may give."""
        if kept := self._get(identity.url, "cloud-wide roles", now):
            return kept

        (ids,) = await identity.access.roles_implying(CLOUD_WIDE_ROLES)
        return self._store(identity.url, "cloud-wide roles", dict.fromkeys(ids, ""), now)

    async def _projects(
        self, identity: Identity, desired: set[Project], state: BackendState, now: datetime
    ) -> Mapping[Project, str]:
        found: dict[Project, str] = {}
        for domain in sorted({project.domain for project in desired}):
            id = state.domain_id if domain == state.domain_name else await self._domain(identity, domain, now)
            names = {project.name for project in desired if project.domain == domain}
            ids = await self._in_domain(identity, id, names, now) if id else {}
            found |= {Project(domain, name): ids[name] for name in names if ids.get(name)}
        return found

    async def _domain(self, identity: Identity, name: str, now: datetime) -> str:
        kept = self._get(identity.url, "domains", now)
        if name not in kept:
            found = await identity.domain_named(name)
            if found is None:
                return ""
            kept = self._store(identity.url, "domains", {**kept, name: found.id}, now)
        return kept[name]

    async def _in_domain(self, identity: Identity, domain: str, names: set[str], now: datetime) -> Mapping[str, str]:
        what = f"projects of {domain}"
        kept = self._get(identity.url, what, now)
        unknown = sorted(names - kept.keys())
        if not unknown:
            return kept
        if len(unknown) > MAX_PROJECT_LOOKUPS:
            with suppress(IncompleteList):  # each name is then looked up
                kept = {**kept, **await identity.access.projects(domain)}
                spelt_otherwise = set(map(folded, kept))
                unlisted = sorted(names - kept.keys())
                unknown = [name for name in unlisted if folded(name) in spelt_otherwise]
                unknown += [name for name in unlisted if name not in unknown][:MAX_PROJECT_LOOKUPS]
        for name in unknown:
            if id := await identity.access.project(domain, name):
                kept = {**kept, name: id}
        return self._store(identity.url, what, dict(kept), now)

    def _get(self, url: str, what: str, now: datetime) -> Mapping[str, str]:
        kept = self._entries.get((url, what))
        return kept.ids if kept is not None and now - kept.since <= NAME_TTL else {}

    def _store(self, url: str, what: str, ids: dict[str, str], now: datetime) -> Mapping[str, str]:
        """Add IDs without extending the lifetime of the existing ones."""
        kept = self._entries.get((url, what))
        since = kept.since if kept is not None and now - kept.since <= NAME_TTL and what != "roles" else now
        self._entries[url, what] = _CachedIds(ids, since)
        return ids
