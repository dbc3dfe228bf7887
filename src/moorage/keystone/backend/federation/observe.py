"""Read a backend's federation objects from Keystone.

In the steady state this takes one request each for the provider, protocols, mapping and groups, plus the role
assignment queries that `lookup_cache` chooses.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from moorage.core.meta import JsonObject
from moorage.keystone.backend import markers
from moorage.keystone.backend.adoption.policy import may_adopt
from moorage.keystone.backend.state import BackendState
from moorage.keystone.types.backend import FEDERATION_OBJECTS_READY
from moorage.openstack.identity.access import Grant
from moorage.openstack.identity.client import Identity, IdentityError
from moorage.openstack.identity.federation import IdentityProvider, MappingRules, Protocol

from .desired import Assignment, DesiredObjects, adoption_of, applied_of, recorded_group, recorded_provider, same_rules
from .lookup_cache import COMMON_ROLE_THRESHOLD, AssignmentQueries, NameCache, plan_queries
from .ownership import foreign_users, owned_providers
from .state import FederationObjects


async def observe_objects(
    state: BackendState, identity: Identity, names: NameCache, now: datetime
) -> FederationObjects:
    """Read everything except the domain. Raises IdentityError if any request fails."""
    desired = state.desired_objects
    if desired is None:
        return FederationObjects()
    providers, mappings = await asyncio.gather(
        _providers(state, desired, identity), _mappings(state, desired, identity)
    )
    protocols = await _protocols(providers, identity)
    found = FederationObjects(providers, protocols, mappings)
    found = found.after(original=await _original(state, desired, found, identity))
    found = found.after(users=await _users(state.after(objects=found), desired, mappings, identity))
    if state.terminating:
        return found
    groups = await _groups(state, desired, identity)
    resolved, missing = await names.resolve(identity, desired, state, now)
    resolved = {
        assignment: replace(grant, group=groups.get(assignment.group, "")) for assignment, grant in resolved.items()
    }
    return found.after(
        groups=groups,
        resolved=resolved,
        missing=missing,
        grants=await _GrantReader(identity, names, now).of(resolved, names.domains(state, desired, now)),
        taken_by=await _recheck_remote_id(state, desired, identity),
    )


async def _providers(
    state: BackendState, desired: DesiredObjects, identity: Identity
) -> Mapping[str, IdentityProvider]:
    names = [desired.provider, *(item.name for item in applied_of(state.backend).identity_providers)]
    found = await asyncio.gather(*(identity.federation.provider(name) for name in dict.fromkeys(names)))
    return {item.id: item for item in found if item}


async def _mappings(state: BackendState, desired: DesiredObjects, identity: Identity) -> Mapping[str, list[JsonObject]]:
    names = [desired.mapping, *(item.mapping for item in applied_of(state.backend).identity_providers)]
    found = await asyncio.gather(*(identity.federation.mapping(name) for name in dict.fromkeys(names)))
    return {item.id: list(item.rules) for item in found if item}


async def _original(
    state: BackendState, desired: DesiredObjects, found: FederationObjects, identity: Identity
) -> MappingRules | None:
    provider = found.providers.get(desired.provider)
    if markers.is_marked_by(provider, state.backend) or recorded_provider(state.backend, desired.provider):
        adopted = adoption_of(state.backend)
        id = adopted.mapping if adopted else None
    else:
        protocol = found.protocol(desired.provider, desired.protocol)
        id = protocol.mapping_id if protocol else None

    if id is None:
        return None
    if id in found.mappings:
        return MappingRules(id, found.mappings[id])
    return await identity.federation.mapping(id)


async def _protocols(providers: Iterable[str], identity: Identity) -> Mapping[str, tuple[Protocol, ...]]:
    names = list(providers)
    found = await asyncio.gather(*(identity.federation.protocols(name) for name in names))
    return dict(zip(names, found, strict=True))


async def _users(
    state: BackendState, desired: DesiredObjects, mappings: Mapping[str, list[JsonObject]], identity: Identity
) -> Mapping[str, str]:
    """Find foreign protocols that use a mapping about to be changed or deleted.

    Keystone lists protocols only per provider, so this queries every provider and runs only when needed.
    """
    names = [id for id in mappings if _will_change(state, desired, id, mappings[id])]
    if not names:
        return {}
    everyone = await _protocols([item.id for item in await identity.federation.providers()], identity)
    found = {id: foreign_users(state, id, everyone) for id in names}
    return {id: user for id, user in found.items() if user}


def _will_change(state: BackendState, desired: DesiredObjects, id: str, rules: list[JsonObject]) -> bool:
    """Whether the mapping is about to be deleted, or overwritten by adoption."""
    if id != desired.mapping or (state.terminating and state.is_external):
        return True
    if state.terminating:  # irrelevant until logins are disabled and the files are unmounted
        return not state.mount.carries and not any(item.enabled for item in owned_providers(state))
    return bool(may_adopt(state.backend) or adoption_of(state.backend)) and not same_rules(rules, desired.rules)


async def _groups(state: BackendState, desired: DesiredObjects, identity: Identity) -> Mapping[str, str]:
    """Return the IDs of existing declared and recorded groups, by the backend's spelling of their names."""
    if state.found is None:
        return {}
    names = [group.name for group in desired.groups] + [group.name for group in applied_of(state.backend).groups]
    if not names:
        return {}
    found = await identity.access.groups(state.found.id)
    kept = {}
    for name in dict.fromkeys(names):
        if id := found.get(name) or _in_other_case(state, name, found):
            kept[name] = id
    return kept


def _in_other_case(state: BackendState, name: str, found: Mapping[str, str]) -> str:
    """Find a group by its recorded ID, since a case-insensitive database may return another spelling."""
    record = recorded_group(state.backend, name)
    same = [id for other, id in found.items() if other.lower() == name.lower()]
    return record.id if record is not None and record.id and record.id in same else ""


@dataclass(frozen=True, slots=True)
class _GrantReader:
    """Reads role assignments with as few requests as possible."""

    identity: Identity
    names: NameCache
    now: datetime

    async def of(self, resolved: Mapping[Assignment, Grant], domains: Mapping[str, str]) -> frozenset[Grant]:
        """Return the existing grants among `resolved`, and possibly others."""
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


async def _recheck_remote_id(state: BackendState, desired: DesiredObjects, identity: Identity) -> str:
    """Look up who has the remote ID, but only if the last reconcile found it taken."""
    stored = state.stored(FEDERATION_OBJECTS_READY)
    if stored is None or stored.reason != "RemoteIDTaken":
        return ""
    return await remote_id_owner(state, desired, identity)


async def remote_id_owner(state: BackendState, desired: DesiredObjects, identity: Identity) -> str:
    """Return the foreign identity provider that has the desired remote ID, or ""."""
    own = {desired.provider, *(item.name for item in applied_of(state.backend).identity_providers)}
    for provider in await identity.federation.providers():
        if desired.remote_id in provider.remote_ids and provider.id not in own:
            return provider.id
    return ""
