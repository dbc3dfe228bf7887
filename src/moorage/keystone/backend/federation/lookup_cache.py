"""Cache Keystone lookups briefly, because reconciles come in bursts during a rollout.

A failure, a spec change or an annotation change invalidates the cached objects.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final, TypeAlias

from moorage.core.meta import Key
from moorage.keystone.backend.markers import is_marked_by
from moorage.keystone.backend.state import BackendState, Lookup
from moorage.openstack.identity.access import Grant, Scope

from .desired import Assignment, DesiredObjects, Project
from .state import FederationObjects

if TYPE_CHECKING:
    from moorage.openstack.identity.client import Identity

OBJECT_TTL: Final = timedelta(seconds=20)
NAME_TTL: Final = timedelta(minutes=5)
"""Lifetime of cached role and project IDs. Missing names are not cached."""
MAX_PROJECT_LOOKUPS: Final = 4
"""With more unknown projects than this in a domain, list them all instead of querying each name."""
MAX_ASSIGNMENT_QUERIES: Final = 3
"""Most assignment queries (eight requests per reconcile in total) before querying by role is considered."""
COMMON_ROLE_THRESHOLD: Final = 1000
"""A role with this many assignments is too common to be worth listing."""
COMMON_ROLE_TTL: Final = timedelta(days=1)

Fingerprint: TypeAlias = tuple[str, ...]


def fingerprint_of(state: BackendState) -> Fingerprint:
    """Identify the inputs that must be unchanged for a cached lookup to apply."""
    meta = state.backend.metadata
    notes = tuple(f"{name}={value}" for name, value in sorted((meta.annotations or {}).items()))
    settings = "previous" if state.fallback else "declared"
    origin = "adopted" if state.backend.status.adoption else "created"
    return (meta.uid, str(meta.generation), settings, origin, state.identity.url if state.identity else "", *notes)


def _has_unmarked_provider(state: BackendState) -> bool:
    """An adoption must see the current marker and settings."""
    providers = state.objects.providers.values() if state.objects else ()
    return not all(is_marked_by(provider, state.backend) for provider in providers)


@dataclass
class ObjectCache:
    """The last lookup of each healthy federated backend, updated with this process's writes."""

    _entries: dict[Key, tuple[Fingerprint, datetime, Lookup, FederationObjects]] = field(default_factory=dict)

    def get(self, state: BackendState, now: datetime) -> tuple[Lookup, FederationObjects] | None:
        kept = self._entries.get(state.backend.key)
        if kept is None or kept[0] != fingerprint_of(state) or now - kept[1] > OBJECT_TTL:
            return None
        return kept[2], kept[3]

    def keep(self, state: BackendState, now: datetime) -> None:
        """Cache a complete lookup, unless the backend is waiting for a change in Keystone."""
        waiting = state.found is None and (state.adopts or (isinstance(state.lookup, Lookup) and state.lookup.named))
        waiting = waiting or _has_unmarked_provider(state)
        if isinstance(state.lookup, Lookup) and state.objects and not waiting and not state.terminating:
            self._entries[state.backend.key] = (fingerprint_of(state), now, state.lookup, state.objects)

    def note(self, state: BackendState) -> None:
        """Update the entry after a write, without extending its lifetime. Drop it if anything is wrong."""
        kept = self._entries.get(state.backend.key)
        objects = state.objects
        sound = objects is not None and not objects.missing and not objects.taken_by and state.failure is None
        if not sound or not isinstance(state.lookup, Lookup):
            self.forget(state.backend.key)
        elif kept is not None and objects is not None:
            self._entries[state.backend.key] = (kept[0], kept[1], state.lookup, objects)

    def forget(self, key: Key) -> None:
        self._entries.pop(key, None)


@dataclass
class _CachedIds:
    ids: dict[str, str]
    since: datetime


@dataclass
class NameCache:
    """IDs of roles, projects and domains by name, shared by all backends of a Keystone."""

    _entries: dict[tuple[str, str], _CachedIds] = field(default_factory=dict)
    _common_roles: dict[tuple[str, str], datetime] = field(default_factory=dict)

    async def resolve(
        self, identity: Identity, desired: DesiredObjects, state: BackendState, now: datetime
    ) -> tuple[Mapping[Assignment, Grant], tuple[str, ...]]:
        """Resolve assignments to IDs, leaving the group empty. Also describe the names that do not exist."""
        assignments = desired.assignments
        roles = await self._roles(identity, {assignment.role for assignment in assignments}, now)
        projects = await self._projects(
            identity, {assignment.project for assignment in assignments if assignment.project}, state, now
        )
        found: dict[Assignment, Grant] = {}
        missing: dict[str, None] = {}
        for assignment in assignments:
            scope = Scope("domain", state.domain_id)
            if assignment.project:
                scope = Scope("project", projects.get(assignment.project, ""))
            if assignment.role not in roles:
                missing[f"role {assignment.role!r}"] = None
            if not scope.id:
                missing[str(assignment.project)] = None
            if assignment.role in roles and scope.id:
                found[assignment] = Grant("", roles[assignment.role], scope)
        return found, tuple(missing)

    def domains(self, state: BackendState, desired: DesiredObjects, now: datetime) -> Mapping[str, str]:
        """Return the known domain IDs of the declared projects, by name."""
        kept = self._get(state.identity.url, "domains", now) if state.identity else {}
        names = {assignment.project.domain for assignment in desired.assignments if assignment.project}
        own = {state.domain_name: state.domain_id}
        return {name: id for name in names if (id := own.get(name) or kept.get(name, ""))}

    def common_roles(self, url: str, now: datetime) -> frozenset[str]:
        return frozenset(
            role
            for (where, role), since in self._common_roles.items()
            if where == url and now - since < COMMON_ROLE_TTL
        )

    def mark_common(self, url: str, role: str, now: datetime) -> None:
        """Remember that a role has too many assignments to list."""
        self._common_roles[url, role] = now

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
            kept = {**kept, **await identity.access.projects(domain)}
            unknown = sorted(names - kept.keys())
        for name in unknown[:MAX_PROJECT_LOOKUPS] if len(unknown) > MAX_PROJECT_LOOKUPS else unknown:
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


@dataclass(frozen=True, slots=True)
class AssignmentQueries:
    """Role assignment queries: by group, by scope, for all projects of a domain, or by role."""

    groups: tuple[str, ...] = ()
    scopes: tuple[Scope, ...] = ()
    domains: tuple[str, ...] = ()
    roles: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(self.groups) + len(self.scopes) + len(self.domains) + len(self.roles)


def plan_queries(
    resolved: Mapping[Assignment, Grant], domains: Mapping[str, str], common_roles: frozenset[str] = frozenset()
) -> AssignmentQueries:
    """Choose the fewest queries that cover the assignments of existing groups.

    Args:
        domains: domain IDs by name. Projects of other domains are queried individually.
        common_roles: IDs of roles with too many assignments to list.
    """
    found = {assignment: grant for assignment, grant in resolved.items() if grant.group}
    by_group = AssignmentQueries(groups=tuple(dict.fromkeys(grant.group for grant in found.values())))
    homes: dict[str, dict[Scope, None]] = {}
    for assignment, grant in found.items():
        home = domains.get(assignment.project.domain, "") if assignment.project else ""
        homes.setdefault(home, {})[grant.scope] = None
    alone = [scope for home, scopes in homes.items() if not home or len(scopes) == 1 for scope in scopes]
    together = [home for home, scopes in homes.items() if home and len(scopes) > 1]
    by_scope = AssignmentQueries(scopes=tuple(alone), domains=tuple(together))
    by_role = AssignmentQueries(roles=tuple(dict.fromkeys(grant.role for grant in found.values())))
    best = min(by_group, by_scope, key=len)
    return (
        best
        if len(best) <= MAX_ASSIGNMENT_QUERIES or len(by_role) >= len(best) or common_roles & set(by_role.roles)
        else by_role
    )
