"""Read which of a backend's declared role assignments exist.

Each group is one query. A query by project, domain or role would cover more groups, but Keystone would also return the
assignments of every user there, so its cost would depend on the rest of the cloud.
"""

import asyncio
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from moorage.core.meta import Key
from moorage.keystone.backend.reconcile.state import BackendState
from moorage.openstack.identity.access import SYSTEM, Grant
from moorage.openstack.identity.client import Identity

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
            if grant.group:
                by_group[grant.group].add(grant)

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
        inputs = (identity.url, meta.uid, meta.generation, meta.annotations, state.holds_spec)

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
