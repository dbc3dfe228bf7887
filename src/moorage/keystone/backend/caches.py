"""In-memory caches of the backend controller. Correctness does not depend on them."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field
from typing import Final
from weakref import WeakKeyDictionary

from moorage.core.meta import Key
from moorage.http.sessions import Sessions
from moorage.openstack.identity.client import Tokens
from moorage.runtime.context import ReconcileContext

from .federation.lookup_cache import ObjectCache
from .federation.probe import Controls
from .roles.group_cache import GroupCache
from .roles.lookup import NameCache


@dataclass(frozen=True)
class BackendCaches:
    tokens: Tokens
    probe_threads: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(4))
    names: NameCache = field(default_factory=NameCache)
    objects: ObjectCache = field(default_factory=ObjectCache)
    directory_groups: dict[Key, GroupCache] = field(default_factory=dict)
    secret_controls: dict[Key, Controls] = field(default_factory=dict)
    directory_users: dict[Key, str] = field(default_factory=dict)
    """A user whom an ExternalKeystone found, for each backend whose directory the operator cannot reach."""


_CACHES: Final[WeakKeyDictionary[Sessions, BackendCaches]] = WeakKeyDictionary()


def caches_of(ctx: ReconcileContext) -> BackendCaches:
    found = _CACHES.get(ctx.http)
    if found is None:
        found = _CACHES[ctx.http] = BackendCaches(Tokens(ctx.now))
    return found
