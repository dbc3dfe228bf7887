"""Read which of a backend's declared role assignments exist.

Each group is one query. A query by project, domain or role would cover more groups, but Keystone would also return the
assignments of every user there, so its cost would depend on the rest of the cloud. Only a backend with many
KeystoneProjects asks by role, because it has most of the cloud's assignments anyway.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from moorage.core.meta import Key
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.openstack.identity.access import SYSTEM, Grant, grant_in
from moorage.openstack.identity.all_assignments import may_be_too_long
from moorage.openstack.identity.client import Identity, IdentityError

RECHECKS_PER_RECONCILE: Final = 32
"""A reconcile reads this many of the groups that already had all their roles. The groups take turns."""


@dataclass
class _Confirmed:
    """The declared grants of each group that had them all, oldest first. They are valid only for `inputs`."""

    inputs: object
    groups: dict[str, set[Grant]] = field(default_factory=dict)


@dataclass
class GrantReader:
    _backends: dict[Key, _Confirmed] = field(default_factory=dict)

    async def read(self, state: BackendState, identity: Identity, declared: Iterable[Grant]) -> frozenset[Grant]:
        """Return the existing grants among `declared`, and possibly others of their groups. Raises IdentityError."""
        by_group: dict[str, set[Grant]] = defaultdict(set)
        for grant in declared:
            if grant.holder:
                by_group[grant.holder].add(grant)

        has_many_projects = len(state.projects.requested) > RECHECKS_PER_RECONCILE
        if has_many_projects and (listed := await _by_role(identity, by_group)) is not None:
            return listed

        confirmed = self._confirmed(state, identity)
        unchanged = (group for group, grants in confirmed.groups.items() if by_group.get(group) == grants)
        skipped = {group: by_group[group] for group in islice(unchanged, RECHECKS_PER_RECONCILE, None)}

        due = {group: grants for group, grants in by_group.items() if group not in skipped}
        found = await _existing(identity, due)

        confirmed.groups = skipped | {group: grants for group, grants in due.items() if grants <= found}
        if len(by_group) <= RECHECKS_PER_RECONCILE:  # such a backend skips no group, so it needs no memory
            self._backends.pop(state.in_effect.key, None)
        return found.union(*skipped.values())

    def _confirmed(self, state: BackendState, identity: Identity) -> _Confirmed:
        """Start again after an edit, and after `moorage reconcile`, which changes an annotation."""
        meta = state.in_effect.metadata
        inputs = (identity.url, meta.uid, meta.generation, meta.annotations, state.holds_spec, state.projects.revisions)

        key = state.in_effect.key
        if key not in self._backends or self._backends[key].inputs != inputs:
            self._backends[key] = _Confirmed(inputs)
        return self._backends[key]


async def _existing(identity: Identity, declared: dict[str, set[Grant]]) -> frozenset[Grant]:
    found: frozenset[Grant] = frozenset().union(*await asyncio.gather(*map(identity.access.grants_of, declared)))

    for group, grants in declared.items():
        if any(grant.scope == SYSTEM for grant in grants - found):
            found |= await identity.access.grants_of(group, bypass_cache=True)
    return found


async def _by_role(identity: Identity, declared: dict[str, set[Grant]]) -> frozenset[Grant] | None:
    """Return the existing grants among the declared ones, or None if a role has too many assignments to list."""
    wanted = frozenset[Grant]().union(*declared.values())
    try:
        lists = [await identity.access.assignments_of_role(role) for role in sorted({item.role for item in wanted})]
    except IdentityError as error:
        if may_be_too_long(error):
            return None
        raise

    found = wanted.intersection(grant_in(item) for listed in lists for item in listed)
    on_system = {grant.holder: declared[grant.holder] for grant in wanted - found if grant.scope == SYSTEM}
    return found | await _existing(identity, on_system)
