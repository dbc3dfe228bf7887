"""In-memory caches of the backend controller. Correctness does not depend on them."""

from typing import Any, Final
from weakref import WeakKeyDictionary

from moorage.http.sessions import Sessions
from moorage.openstack.identity.client import Tokens
from moorage.runtime.context import ReconcileContext

_CACHES: Final[WeakKeyDictionary[Sessions, dict[type, Any]]] = WeakKeyDictionary()


def shared_cache[Cache](ctx: ReconcileContext, kind: type[Cache], *arguments: object) -> Cache:
    """Return the operator's one instance of a class. The first call creates it with `arguments`."""
    caches = _CACHES.setdefault(ctx.http, {})
    if kind not in caches:
        caches[kind] = kind(*arguments)

    found: Cache = caches[kind]
    return found


def tokens_of(ctx: ReconcileContext) -> Tokens:
    return shared_cache(ctx, Tokens, ctx.now)
