"""Resolve role assignments to IDs, and read which of them exist."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from moorage.keystone.backend.clients.caches import shared_cache
from moorage.keystone.backend.reconcile.role_state import Roles
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.keystone.backend.settings.assignments import Assignment, Project
from moorage.openstack.identity.access import SYSTEM, Grant, Scope
from moorage.openstack.identity.client import Identity
from moorage.openstack.identity.errors import IncompleteList
from moorage.runtime.context import ReconcileContext

from .grants import GrantReader

NAME_TTL: Final = timedelta(minutes=5)
"""Lifetime of cached role and project IDs. Missing names are not cached."""
MAX_PROJECT_LOOKUPS: Final = 4
"""With more unknown projects than this in a domain, list them all instead of querying each name."""


async def observe_roles(
    ctx: ReconcileContext,
    state: BackendState,
    identity: Identity,
    assignments: Sequence[Assignment],
    groups: Mapping[str, str],
) -> Roles:
    """Resolve the assignments and read which exist. `groups` has IDs by name. Raises IdentityError."""
    resolved, missing = await shared_cache(ctx, NameCache).resolve(identity, assignments, state, ctx.now())
    roles = Roles(resolved=resolved, missing=missing).with_groups(groups)

    grants = await shared_cache(ctx, GrantReader).read(state, identity, roles.resolved.values())
    return replace(roles, grants=grants)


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
