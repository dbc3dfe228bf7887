"""In-memory caches of the backend controller. Correctness does not depend on them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final
from weakref import WeakKeyDictionary

from moorage.http.sessions import Sessions
from moorage.openstack.identity.client import Tokens
from moorage.runtime.context import ReconcileContext

from .federation.lookup_cache import Looks, Names
from .ldap.probe import FRESH_MOUNTED, Probes


@dataclass(frozen=True)
class Memory:
    tokens: Tokens
    probes: Probes = field(default_factory=Probes)
    mounted_probes: Probes = field(default_factory=lambda: Probes(fresh=FRESH_MOUNTED))
    names: Names = field(default_factory=Names)
    looks: Looks = field(default_factory=Looks)


_MEMORIES: Final[WeakKeyDictionary[Sessions, Memory]] = WeakKeyDictionary()


def memory_of(ctx: ReconcileContext) -> Memory:
    found = _MEMORIES.get(ctx.http)
    if found is None:
        found = _MEMORIES[ctx.http] = Memory(Tokens(ctx.now))
    return found
