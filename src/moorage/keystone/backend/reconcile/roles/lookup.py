"""Resolve role assignments to IDs, and read which of them exist, with as few requests as possible."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from moorage.keystone.backend.reconcile.role_state import Roles
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.backend.settings.assignments import Assignment, Project
from moorage.openstack.identity.access import SYSTEM, Grant, Scope, grant_in
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.identity.errors import IncompleteList

NAME_TTL: Final = timedelta(minutes=5)
"""Lifetime of cached role and project IDs. Missing names are not cached."""
MAX_PROJECT_LOOKUPS: Final = 4
"""With more unknown projects than this in a domain, list them all instead of querying each name."""
MAX_ASSIGNMENT_QUERIES: Final = 3
"""Most assignment queries (eight requests per reconcile in total) before querying by role is considered."""
COMMON_ROLE_THRESHOLD: Final = 1000
"""A role with this many assignments is too common to be worth listing."""
COMMON_ROLE_TTL: Final = timedelta(days=1)


async def observe_roles(
    state: BackendState,
    identity: Identity,
    assignments: Sequence[Assignment],
    groups: Mapping[str, str],
    names: NameCache,
    now: datetime,
) -> Roles:
    """Resolve the assignments and read which exist. `groups` has IDs by name. Raises IdentityError."""
    resolved, missing = await names.resolve(identity, assignments, state, now)
    roles = Roles(resolved=resolved, missing=missing).with_groups(groups)

    grants = await _GrantReader(identity, names, now).of(roles.resolved, names.domains(state, now))
    return replace(roles, grants=grants)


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
        self, identity: Identity, assignments: Sequence[Assignment], state: BackendState, now: datetime
    ) -> tuple[Mapping[Assignment, Grant], tuple[Project | str, ...]]:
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
        for item in assignments:
            role = role_ids.get((item.role_domain, item.role))
            scope = SYSTEM if item.system else Scope("domain", domains[item.domain], item.inherited)
            if item.project:
                scope = Scope("project", projects.get(item.project, ""), item.inherited)

            if not role:
                missing[f"role {item.role!r}" + (f" of domain {item.role_domain!r}" if item.role_domain else "")] = None
            if not scope.id:
                missing[item.project or f"domain {item.domain or state.domain_name!r}"] = None
            if role and scope.id:
                found[item] = Grant("", role, scope)
        return found, tuple(missing)

    def domains(self, state: BackendState, now: datetime) -> Mapping[str, str]:
        """Return the known domain IDs of the declared projects, by name."""
        kept = self._get(state.identity.url, "domains", now) if state.identity else {}
        names = {assignment.project.domain for assignment in state.assignments if assignment.project}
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
            with suppress(IncompleteList):  # each name is then looked up
                kept = {**kept, **await identity.access.projects(domain)}
                unknown = sorted(names - kept.keys())[:MAX_PROJECT_LOOKUPS]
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


@dataclass(frozen=True, slots=True)
class _GrantReader:
    """Reads role assignments with as few requests as possible."""

    identity: Identity
    names: NameCache
    now: datetime

    async def of(self, resolved: Mapping[Assignment, Grant], domains: Mapping[str, str]) -> frozenset[Grant]:
        """Return the existing grants among `resolved`, and possibly others."""
        found = await self._listed(resolved, domains)
        if any(grant.scope == SYSTEM and grant not in found for grant in resolved.values()):
            found |= set(filter(None, map(grant_in, await self.identity.access.system_assignments())))
        return found

    async def _listed(self, resolved: Mapping[Assignment, Grant], domains: Mapping[str, str]) -> frozenset[Grant]:
        queries = plan_queries(resolved, domains, self.names.common_roles(self.identity.url, self.now))
        try:
            return await self._with(queries.roles) if queries.roles else await self._in(queries)
        except IdentityError:
            if not queries.roles:
                raise
            found = await self._in(plan_queries(resolved, domains, frozenset(queries.roles)))
            self._note(queries.roles)  # other queries work, so these lists must be too long
            return found

    async def _in(self, queries: AssignmentQueries) -> frozenset[Grant]:
        access = self.identity.access
        queries_sent = [access.grants_of(group) for group in queries.groups]
        queries_sent += [access.grants_on(scope) for scope in queries.scopes]
        queries_sent += [access.grants_below(domain) for domain in queries.domains]
        return frozenset().union(*await asyncio.gather(*queries_sent))

    async def _with(self, roles: Sequence[str]) -> frozenset[Grant]:
        found = await asyncio.gather(*map(self.identity.access.grants_with, roles))
        self._note([role for role, (_, total) in zip(roles, found, strict=True) if total >= COMMON_ROLE_THRESHOLD])
        return frozenset().union(*(grants for grants, _ in found))

    def _note(self, roles: Iterable[str]) -> None:
        for role in roles:
            self.names.mark_common(self.identity.url, role, self.now)
