"""Cache Keystone lookups briefly, because reconciles come in bursts during a rollout.

A failure, a spec change or an annotation change invalidates the cached objects.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final, TypeAlias

from moorage.core.meta import Key
from moorage.keystone.backend.state import BackendState, Lookup
from moorage.openstack.identity.access import Grant, Scope

from .desired import Project, Share, Wanted
from .state import Objects

if TYPE_CHECKING:
    from moorage.openstack.identity.client import Identity

LOOK: Final = timedelta(seconds=20)
NAMES: Final = timedelta(minutes=5)
"""Lifetime of cached role and project IDs. Missing names are not cached."""
FEW: Final = 4
"""With more unknown projects than this in a domain, list them all instead of querying each name."""
LISTS: Final = 3
"""Most assignment queries (eight requests per reconcile in total) before querying by role is considered."""
CROWD: Final = 1000
"""A role with this many assignments is too common to be worth listing."""
CROWDED: Final = timedelta(days=1)

Mark: TypeAlias = tuple[str, ...]


def mark_of(state: BackendState) -> Mark:
    """Identify the inputs that must be unchanged for a cached lookup to apply."""
    meta = state.backend.metadata
    notes = tuple(f"{name}={value}" for name, value in sorted((meta.annotations or {}).items()))
    return (meta.uid, str(meta.generation), state.identity.url if state.identity else "", *notes)


@dataclass
class Looks:
    """The last lookup of each healthy federated backend, updated with this process's writes."""

    _kept: dict[Key, tuple[Mark, datetime, Lookup, Objects]] = field(default_factory=dict)

    def recall(self, state: BackendState, now: datetime) -> tuple[Lookup, Objects] | None:
        kept = self._kept.get(state.backend.key)
        if kept is None or kept[0] != mark_of(state) or now - kept[1] > LOOK:
            return None
        return kept[2], kept[3]

    def keep(self, state: BackendState, now: datetime) -> None:
        """Cache a complete lookup, unless the backend is waiting for a change in Keystone."""
        waiting = state.found is None and (state.adopts or (isinstance(state.lookup, Lookup) and state.lookup.named))
        if isinstance(state.lookup, Lookup) and state.objects and not waiting and not state.terminating:
            self._kept[state.backend.key] = (mark_of(state), now, state.lookup, state.objects)

    def note(self, state: BackendState) -> None:
        """Update the entry after a write, without extending its lifetime. Drop it if anything is wrong."""
        kept = self._kept.get(state.backend.key)
        objects = state.objects
        sound = objects is not None and not objects.missing and not objects.taken_by and state.failure is None
        if not sound or not isinstance(state.lookup, Lookup):
            self.forget(state.backend.key)
        elif kept is not None and objects is not None:
            self._kept[state.backend.key] = (kept[0], kept[1], state.lookup, objects)

    def forget(self, key: Key) -> None:
        self._kept.pop(key, None)


@dataclass
class _Known:
    ids: dict[str, str]
    since: datetime


@dataclass
class Names:
    """IDs of roles, projects and domains by name, shared by all backends of a Keystone."""

    _kept: dict[tuple[str, str], _Known] = field(default_factory=dict)
    _crowded: dict[tuple[str, str], datetime] = field(default_factory=dict)

    async def resolve(
        self, identity: Identity, desired: Wanted, state: BackendState, now: datetime
    ) -> tuple[Mapping[Share, Grant], tuple[str, ...]]:
        """Resolve assignments to IDs, leaving the group empty. Also describe the names that do not exist."""
        shares = desired.shares
        roles = await self._roles(identity, {share.role for share in shares}, now)
        projects = await self._projects(identity, {share.project for share in shares if share.project}, state, now)
        found: dict[Share, Grant] = {}
        missing: dict[str, None] = {}
        for share in shares:
            scope = Scope("domain", state.domain_id)
            if share.project:
                scope = Scope("project", projects.get(share.project, ""))
            if share.role not in roles:
                missing[f"role {share.role!r}"] = None
            if not scope.id:
                missing[str(share.project)] = None
            if share.role in roles and scope.id:
                found[share] = Grant("", roles[share.role], scope)
        return found, tuple(missing)

    def domains(self, state: BackendState, desired: Wanted, now: datetime) -> Mapping[str, str]:
        """Return the known domain IDs of the declared projects, by name."""
        kept = self._recall(state.identity.url, "domains", now) if state.identity else {}
        names = {share.project.domain for share in desired.shares if share.project}
        own = {state.domain_name: state.domain_id}
        return {name: id for name in names if (id := own.get(name) or kept.get(name, ""))}

    def crowded(self, url: str, now: datetime) -> frozenset[str]:
        return frozenset(
            role for (where, role), since in self._crowded.items() if where == url and now - since < CROWDED
        )

    def crowd(self, url: str, role: str, now: datetime) -> None:
        """Remember that a role has too many assignments to list."""
        self._crowded[url, role] = now

    def forget(self, url: str) -> None:
        """Drop a Keystone's IDs after a failed write, since they may be outdated."""
        for key in [item for item in self._kept if item[0] == url]:
            del self._kept[key]

    async def _roles(self, identity: Identity, names: set[str], now: datetime) -> Mapping[str, str]:
        if not names:
            return {}
        kept = self._recall(identity.url, "roles", now)
        if not names <= kept.keys():
            kept = self._keep(identity.url, "roles", await identity.access.roles(names), now)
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
        kept = self._recall(identity.url, "domains", now)
        if name not in kept:
            found = await identity.domain_named(name)
            if found is None:
                return ""
            kept = self._keep(identity.url, "domains", {**kept, name: found.id}, now)
        return kept[name]

    async def _in_domain(self, identity: Identity, domain: str, names: set[str], now: datetime) -> Mapping[str, str]:
        what = f"projects of {domain}"
        kept = self._recall(identity.url, what, now)
        unknown = sorted(names - kept.keys())
        if not unknown:
            return kept
        if len(unknown) > FEW:
            kept = {**kept, **await identity.access.projects(domain)}
            unknown = sorted(names - kept.keys())
        for name in unknown[:FEW] if len(unknown) > FEW else unknown:
            if id := await identity.access.project(domain, name):
                kept = {**kept, name: id}
        return self._keep(identity.url, what, dict(kept), now)

    def _recall(self, url: str, what: str, now: datetime) -> Mapping[str, str]:
        kept = self._kept.get((url, what))
        return kept.ids if kept is not None and now - kept.since <= NAMES else {}

    def _keep(self, url: str, what: str, ids: dict[str, str], now: datetime) -> Mapping[str, str]:
        """Add IDs without extending the lifetime of the existing ones."""
        kept = self._kept.get((url, what))
        since = kept.since if kept is not None and now - kept.since <= NAMES and what != "roles" else now
        self._kept[url, what] = _Known(ids, since)
        return ids


@dataclass(frozen=True, slots=True)
class Questions:
    """Role assignment queries: by group, by scope, for all projects of a domain, or by role."""

    groups: tuple[str, ...] = ()
    scopes: tuple[Scope, ...] = ()
    domains: tuple[str, ...] = ()
    roles: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(self.groups) + len(self.scopes) + len(self.domains) + len(self.roles)


def fewest(
    resolved: Mapping[Share, Grant], domains: Mapping[str, str], crowded: frozenset[str] = frozenset()
) -> Questions:
    """Choose the fewest queries that cover the assignments of existing groups.

    Args:
        domains: domain IDs by name. Projects of other domains are queried individually.
        common_roles: IDs of roles with too many assignments to list.
    """
    found = {share: grant for share, grant in resolved.items() if grant.group}
    by_group = Questions(groups=tuple(dict.fromkeys(grant.group for grant in found.values())))
    homes: dict[str, dict[Scope, None]] = {}
    for share, grant in found.items():
        home = domains.get(share.project.domain, "") if share.project else ""
        homes.setdefault(home, {})[grant.scope] = None
    alone = [scope for home, scopes in homes.items() if not home or len(scopes) == 1 for scope in scopes]
    together = [home for home, scopes in homes.items() if home and len(scopes) > 1]
    by_scope = Questions(scopes=tuple(alone), domains=tuple(together))
    by_role = Questions(roles=tuple(dict.fromkeys(grant.role for grant in found.values())))
    best = min(by_group, by_scope, key=len)
    return best if len(best) <= LISTS or len(by_role) >= len(best) or crowded & set(by_role.roles) else by_role
